import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { KeyUse } from '@lockstep/seal/keyring';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import type { SealKeeper } from '../apply/seal-keeper.ts';

/** Seals what callers carry with them, and only this cluster can read: by the keyring in force, whichever that is. */
export class CurrentSealer {
  readonly #keeper: SealKeeper;
  readonly #use: KeyUse;
  #known: { readonly keyring: object; readonly sealer: RecordSealer } | undefined;

  constructor(keeper: SealKeeper, use: KeyUse) {
    this.#keeper = keeper;
    this.#use = use;
  }

  seal(plaintext: Uint8Array): Buffer {
    return this.#current().startBatch().seal(this.#use, plaintext);
  }

  /** Throws for what was not sealed here, or for another use. */
  open(sealed: Uint8Array): Buffer {
    return this.#current().open(this.#use, sealed);
  }

  #current(): RecordSealer {
    const { state } = this.#keeper.barrier;
    if (state.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
    const { keyring } = state;
    if (this.#known?.keyring !== keyring)
      this.#known = { keyring, sealer: new RecordSealer({ keyring, use: this.#use, random: randomBytes }) };
    return this.#known.sealer;
  }
}
