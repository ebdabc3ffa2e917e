import { assert } from '@lockstep/contract/errors';
import { AdditionalData, BatchSealer, type RecordLocation, RecordOpener, saltBytes } from './aead.ts';
import type { Keyring, KeyPurpose } from './keyring.ts';
import type { Random } from './random.ts';

/** Encrypts and decrypts the records of one purpose (log, state or snapshot) with the current keyring. */
export class RecordSealer {
  #keyring: Keyring;
  readonly #use: KeyPurpose;
  readonly #random: Random;
  readonly #context: AdditionalData;
  readonly #opener: RecordOpener;

  constructor(options: { readonly keyring: Keyring; readonly use: KeyPurpose; readonly random: Random }) {
    const { keyring, use, random } = options;
    this.#keyring = keyring;
    this.#use = use;
    this.#random = random;
    this.#context = new AdditionalData({ clusterId: keyring.clusterId, purpose: use });
    this.#opener = new RecordOpener({
      context: this.#context,
      getKey: (version) => this.#keyring.getPurposeKey(use, version)?.key,
    });
  }

  /** Switches to a rotated keyring. Existing records remain readable. */
  setKeyring(keyring: Keyring): void {
    assert(keyring.clusterId === this.#keyring.clusterId, 'the new keyring must belong to the same cluster');
    this.#keyring = keyring;
  }

  /** Returns a cipher that encrypts one batch of records. It uses the active key version by default. */
  startBatch(version: number = this.#keyring.activeVersion): BatchSealer {
    const useKey = this.#keyring.getPurposeKey(this.#use, version);
    assert(useKey !== undefined, 'the key version must exist in the keyring');
    return new BatchSealer({ purposeKey: useKey, context: this.#context, salt: this.#random(saltBytes) });
  }

  /** Decrypts a record. See `RecordOpener.open` for errors. */
  open(location: RecordLocation, record: Uint8Array): Buffer {
    return this.#opener.open(location, record);
  }

  clearCache(): void {
    this.#opener.clearCache();
  }
}
