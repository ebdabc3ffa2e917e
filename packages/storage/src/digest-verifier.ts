import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { RecordDecryptor } from '@lockstep/seal/aead';
import type { RecordDecryptionKeys } from '@lockstep/seal/record-sealer';
import type { StoredRecord } from './state-database.ts';
import { digestBytes, StateRecordHasher, xorDigest } from './state-record-hasher.ts';
import { decryptStateValue, type VersionedValue } from './stored-value.ts';

/** The keys that another thread needs to compute the state digest. */
export interface DigestKeys {
  readonly values: RecordDecryptionKeys;
  readonly hashKey: KeyObject;
}

/** Computes the digest of a snapshot's records in a storage thread. */
export class DigestVerifier {
  readonly #digest: Buffer = Buffer.alloc(digestBytes);
  #tools: { readonly decryptor: RecordDecryptor; readonly hasher: StateRecordHasher } | undefined;

  /** Without `keys`, as on a sealed node, nothing is verified. */
  constructor(keys: DigestKeys | undefined) {
    if (keys === undefined) return;
    const { context, byVersion } = keys.values;
    const decryptor = new RecordDecryptor({ context, getKey: (version) => byVersion.get(version) });
    this.#tools = { decryptor, hasher: new StateRecordHasher(keys.hashKey) };
  }

  /** Digest of the records so far. Undefined if the keys are missing or were dropped. */
  get digest(): Buffer | undefined {
    return this.#tools === undefined ? undefined : this.#digest;
  }

  /** Adds a record. Throws a corruption error if it fails to decrypt. */
  add(fullKey: string, value: Uint8Array): void {
    this.#toggle(this.#digest, fullKey, value);
  }

  /** Returns the digest of some records, without adding them. Throws like `add`. */
  computeDigest(records: readonly StoredRecord[]): Uint8Array {
    const digest = new Uint8Array(digestBytes);
    for (const [fullKey, value] of records) this.#toggle(digest, fullKey, value);
    return digest;
  }

  /** Adds records by a result of `computeDigest`. */
  addDigest(digest: Uint8Array): void {
    xorDigest(this.#digest, digest);
  }

  dropKeys(): void {
    this.#tools?.hasher.wipe();
    this.#tools = undefined;
  }

  #toggle(digest: Uint8Array, fullKey: string, value: Uint8Array): void {
    this.#tools?.hasher.toggle(digest, fullKey, decryptRecord(this.#tools.decryptor, fullKey, value));
  }
}

function decryptRecord(decryptor: RecordDecryptor, fullKey: string, value: Uint8Array): VersionedValue {
  try {
    return decryptStateValue(decryptor, fullKey, value);
  } catch (cause) {
    throw new LockstepError('corrupt', 'a stored value failed its integrity check', { cause });
  }
}
