import type { KeyObject } from 'node:crypto';
import { assert } from '@lockstep/contract/errors';
import {
  AeadAdditionalDataBuilder,
  RecordBatchEncryptor,
  type RecordLocation,
  RecordDecryptor,
  type RecordEncryptionContext,
  readKeyVersion,
  saltBytes,
} from './aead.ts';
import type { Keyring, KeyPurpose } from './keyring.ts';
import type { Random } from './random.ts';

/** Number of records from which a batch is not continued. It leaves nearly all of a derived key's nonces unused. */
const continuedBatchRecordsMax = 1024;

/** The keys of one purpose, from which another thread can build a `RecordDecryptor`. */
export interface RecordDecryptionKeys {
  readonly context: RecordEncryptionContext;
  readonly byVersion: ReadonlyMap<number, KeyObject>;
}

/** Encrypts and decrypts the records of one purpose (log, state or snapshot) with the current keyring. */
export class RecordSealer {
  #keyring: Keyring;
  readonly #use: KeyPurpose;
  readonly #random: Random;
  readonly #context: AeadAdditionalDataBuilder;
  readonly #opener: RecordDecryptor;
  #pinnedVersion: number | undefined;

  constructor(options: { readonly keyring: Keyring; readonly use: KeyPurpose; readonly random: Random }) {
    const { keyring, use, random } = options;
    this.#keyring = keyring;
    this.#use = use;
    this.#random = random;
    this.#context = new AeadAdditionalDataBuilder({ clusterId: keyring.clusterId, purpose: use });
    this.#opener = new RecordDecryptor({
      context: this.#context,
      getKey: (version) => this.#keyring.getPurposeKey(use, version)?.key,
    });
  }

  /** Switches to a rotated keyring. Existing records remain readable. */
  setKeyring(keyring: Keyring): void {
    assert(keyring.clusterId === this.#keyring.clusterId, 'the new keyring must belong to the same cluster');
    this.#keyring = keyring;
  }

  /**
   * Returns a sealer that encrypts with the key version of `record`, for data that an older keyring must decrypt. It
   * does not follow later rotations.
   */
  pinToVersionOf(record: Uint8Array): RecordSealer {
    const pinned = new RecordSealer({ keyring: this.#keyring, use: this.#use, random: this.#random });
    pinned.#pinnedVersion = readKeyVersion(record);
    return pinned;
  }

  /** Returns a cipher that encrypts one batch of records. It uses the active key version by default. */
  startBatch(version: number = this.#pinnedVersion ?? this.#keyring.activeVersion): RecordBatchEncryptor {
    const useKey = this.#keyring.getPurposeKey(this.#use, version);
    assert(useKey !== undefined, 'the key version must exist in the keyring');
    return new RecordBatchEncryptor({ purposeKey: useKey, context: this.#context, salt: this.#random(saltBytes) });
  }

  /** Returns `batch` if it is small and has the key that `startBatch` would use, and otherwise a new batch. */
  continueBatch(batch: RecordBatchEncryptor | undefined): RecordBatchEncryptor {
    if (batch === undefined || batch.recordCount >= continuedBatchRecordsMax) return this.startBatch();
    return batch.usesKey(this.#keyring.getPurposeKey(this.#use, this.#pinnedVersion)) ? batch : this.startBatch();
  }

  /** Decrypts a record. See `RecordDecryptor.open` for errors. */
  open(location: RecordLocation, record: Uint8Array): Buffer {
    return this.#opener.open(location, record);
  }

  /** Returns this purpose's key for every version of the keyring. The holder must drop them when the node is sealed. */
  exportKeys(): RecordDecryptionKeys {
    const keys = this.#keyring
      .versions()
      .flatMap(({ version }) => this.#keyring.getPurposeKey(this.#use, version) ?? []);
    const context = { clusterId: this.#keyring.clusterId, purpose: this.#use };
    return { context, byVersion: new Map(keys.map(({ version, key }) => [version, key])) };
  }

  clearCache(): void {
    this.#opener.clearCache();
  }
}
