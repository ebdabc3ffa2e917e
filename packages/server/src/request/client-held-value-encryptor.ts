import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { KeyPurpose, Keyring } from '@lockstep/seal/keyring';
import { RecordSealer } from '@lockstep/seal/record-sealer';

/** Provides the current keyring. On the main thread, this is the `SealController`. */
export interface KeyringSource {
  readonly barrier: {
    readonly state: { readonly state: 'sealed' } | { readonly state: 'unsealed'; readonly keyring: Keyring };
  };
}

/** Encrypts values that clients hold but only this cluster may read, using the current keyring. */
export class ClientHeldValueEncryptor {
  readonly #sealController: KeyringSource;
  readonly #use: KeyPurpose;
  /** Weak, so that the derived keys are released when the node is sealed. */
  readonly #sealers = new WeakMap<Keyring, RecordSealer>();

  constructor(sealController: KeyringSource, use: KeyPurpose) {
    this.#sealController = sealController;
    this.#use = use;
  }

  seal(plaintext: Uint8Array): Buffer {
    return this.#current().startBatch().seal(this.#use, plaintext);
  }

  /** Decrypts a value. Throws if it was encrypted by another cluster or for another key use. */
  open(sealed: Uint8Array): Buffer {
    return this.#current().open(this.#use, sealed);
  }

  #current(): RecordSealer {
    const { state } = this.#sealController.barrier;
    if (state.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
    const { keyring } = state;
    const sealer = this.#sealers.get(keyring) ?? new RecordSealer({ keyring, use: this.#use, random: randomBytes });
    this.#sealers.set(keyring, sealer);
    return sealer;
  }
}
