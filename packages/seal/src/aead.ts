import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { GenerationalCache } from '@lockstep/contract/generational-cache';
import { encryptionContextFieldBytesMax, recordStorageLocationBytesMax } from './limits.ts';

/**
 * Maximum records per derived key. Exceeds any log entry or database batch, and is far below the 32-bit counter's
 * range.
 */
const recordsPerDerivedKeyMax = 2 ** 20;
/** Maximum plaintext size of a record: twice the largest log entry. */
export const recordBytesMax: number = 8 * 1024 * 1024;
/**
 * Number of derived keys that a `RecordDecryptor` caches. Records of one batch are often read together. A larger cache
 * slows a scan of the state, because more keys survive each garbage collection.
 */
export const derivedKeyCacheSize = 128;

// Authenticated encryption for all stored data. AES-256-GCM never uses a long-lived key: each batch derives its own key
// from a random 192-bit salt, so nonces can be counters and per-key message limits are never approached. The derivation
// also provides the key commitment that GCM lacks (cf. draft-gueron-cfrg-dndkgcm).
//
//  record = version(1) | key version(4) | salt(24) | commitment(16) | counter(4) | ciphertext | tag(16)
//  d      = HMAC-SHA512(purpose key, "lockstep record 1" | salt);  AES key = d[0..32), commitment = d[32..48)
//  nonce  = zeros(8) | counter(4)
//  AAD    = version(1) | key version(4) | len(1) cluster id | len(1) purpose | location

const formatVersion = 1;
const saltOffset = 5;
const commitmentOffset = 29;
const counterOffset = 45;
const bodyOffset = 49;
const tagBytes = 16;
const cipher = 'aes-256-gcm';
/** Explicit GCM tag length. Without it, Node.js accepts tags as short as four bytes. */
const tagLength = { authTagLength: tagBytes };
const derivationLabel = Buffer.from('lockstep record 1');

export const saltBytes = 24;
/** Number of bytes that the header and tag add to a plaintext. */
export const recordOverheadBytes: number = bodyOffset + tagBytes;

/** Returns the key version of a record that has been decrypted successfully. */
export function readKeyVersion(record: Uint8Array): number {
  return new DataView(record.buffer, record.byteOffset).getUint32(1);
}

/** A key derived for one purpose, with the version of its parent keyring key (0 if it is not from a keyring). */
export interface VersionedSubkey {
  readonly version: number;
  readonly key: KeyObject;
}

/** The cluster and purpose that a record is bound to. Decryption fails in any other context. */
export interface RecordEncryptionContext {
  readonly clusterId: string;
  readonly purpose: string;
}

/**
 * A record's storage location, such as a state key or log position. It is authenticated and must match on decryption.
 */
export type RecordLocation = string | Uint8Array;

/**
 * The key of one batch, and its commitment. This is a class because V8 would learn to allocate an object literal in the
 * old space. The short-lived native keys would then accumulate, and freeing them would pause the node.
 */
class DerivedKey {
  readonly key: KeyObject;
  readonly commit: Uint8Array;

  constructor(purposeKey: KeyObject, salt: Uint8Array) {
    const d = createHmac('sha512', purposeKey).update(derivationLabel).update(salt).digest();
    this.key = createSecretKey(d.subarray(0, 32));
    // The key is cached, so its commitment must not be a view into Node's buffer pool.
    this.commit = new Uint8Array(d.subarray(32, 48));
    d.fill(0);
  }
}

/** Encrypts a batch of records under one derived key. Do not reuse an instance for another batch. */
export class RecordBatchEncryptor {
  readonly #derived: DerivedKey;
  readonly #purposeKey: VersionedSubkey;
  readonly #head: Buffer;
  readonly #aad: AeadAdditionalDataBuilder;
  readonly #nonce = Buffer.alloc(12);
  #counter = 0;

  /** `options.salt` must be 24 bytes and unique to this batch. */
  constructor(options: {
    readonly purposeKey: VersionedSubkey;
    readonly context: RecordEncryptionContext | AeadAdditionalDataBuilder;
    readonly salt: Uint8Array;
  }) {
    const { purposeKey, context, salt } = options;
    assert(salt.length === saltBytes, `a salt has ${saltBytes} bytes`);
    this.#derived = new DerivedKey(purposeKey.key, salt);
    this.#purposeKey = purposeKey;
    this.#aad = toAdditionalData(context);
    this.#head = Buffer.allocUnsafeSlow(counterOffset);
    this.#head[0] = formatVersion;
    this.#head.writeUInt32BE(purposeKey.version, 1);
    this.#head.set(salt, saltOffset);
    this.#head.set(this.#derived.commit, commitmentOffset);
  }

  get recordCount(): number {
    return this.#counter;
  }

  usesKey(purposeKey: VersionedSubkey | undefined): boolean {
    return this.#purposeKey === purposeKey;
  }

  /**
   * Encrypts a record. Throws `too-large` if the plaintext exceeds `recordBytesMax` or the location exceeds
   * `recordStorageLocationBytesMax`.
   */
  seal(location: RecordLocation, plaintext: Uint8Array): Buffer {
    if (plaintext.length > recordBytesMax)
      throw new LockstepError(
        'too-large',
        `a sealed record holds at most ${recordBytesMax} bytes, not ${plaintext.length}`,
      );
    assert(this.#counter < recordsPerDerivedKeyMax, `a batch seals at most ${recordsPerDerivedKeyMax} records`);
    this.#counter += 1;
    this.#nonce.writeUInt32BE(this.#counter, 8);
    const gcm = createCipheriv(cipher, this.#derived.key, this.#nonce, tagLength);
    gcm.setAAD(this.#aad.build(this.#purposeKey.version, location));
    const ciphertext = gcm.update(plaintext);
    gcm.final();
    const record = Buffer.allocUnsafe(bodyOffset + ciphertext.length + tagBytes);
    record.set(this.#head);
    record.writeUInt32BE(this.#counter, counterOffset);
    record.set(ciphertext, bodyOffset);
    record.set(gcm.getAuthTag(), bodyOffset + ciphertext.length);
    return record;
  }
}

/**
 * Decrypts the records of one context. Keeps a bounded cache of derived keys, because a batch's records are often read
 * together.
 */
export class RecordDecryptor {
  readonly #getKey: (version: number) => KeyObject | undefined;
  readonly #aad: AeadAdditionalDataBuilder;
  #derived = createDerivedKeyCache();
  readonly #nonce = Buffer.alloc(12);

  constructor(options: {
    readonly context: RecordEncryptionContext | AeadAdditionalDataBuilder;
    readonly getKey: (version: number) => KeyObject | undefined;
  }) {
    this.#getKey = options.getKey;
    this.#aad = toAdditionalData(options.context);
  }

  /**
   * Decrypts a record that was encrypted for this context and location.
   *
   * @throws {LockstepError} `unavailable` if the key version is not in the keyring, or `internal` if the record was
   * truncated, modified or moved, or belongs to another cluster, purpose or key.
   */
  open(location: RecordLocation, record: Uint8Array): Buffer {
    if (record.length < recordOverheadBytes || record.length > recordOverheadBytes + recordBytesMax)
      throw createOpenError(`has ${record.length} bytes`);
    if (record[0] !== formatVersion) throw createOpenError(`has format ${record[0]}, not ${formatVersion}`);
    const view = Buffer.from(record.buffer, record.byteOffset, record.length);
    const derived = this.#deriveFor(view);
    if (!timingSafeEqual(view.subarray(commitmentOffset, counterOffset), derived.commit))
      throw createOpenError('belongs to another key');
    view.copy(this.#nonce, 8, counterOffset, bodyOffset);
    const gcm = createDecipheriv(cipher, derived.key, this.#nonce, tagLength);
    gcm.setAAD(this.#aad.build(view.readUInt32BE(1), location));
    gcm.setAuthTag(view.subarray(view.length - tagBytes));
    const plaintext = gcm.update(view.subarray(bodyOffset, view.length - tagBytes));
    try {
      gcm.final();
    } catch {
      plaintext.fill(0);
      throw createOpenError('was changed, moved, or sealed for another cluster or purpose');
    }
    return plaintext;
  }

  /** Clears the cache of derived keys. */
  clearCache(): void {
    this.#derived = createDerivedKeyCache();
  }

  #deriveFor(record: Buffer): DerivedKey {
    const name = record.toString('latin1', 1, commitmentOffset);
    const cached = this.#derived.get(name);
    if (cached !== undefined) return cached;
    const version = record.readUInt32BE(1);
    const purposeKey = this.#getKey(version);
    if (purposeKey === undefined)
      throw new LockstepError('unavailable', `a sealed record needs key version ${version}, which the keyring lacks`);
    const derived = new DerivedKey(purposeKey, record.subarray(saltOffset, commitmentOffset));
    this.#derived.set(name, derived);
    return derived;
  }
}

function createDerivedKeyCache(): GenerationalCache<DerivedKey> {
  return new GenerationalCache(derivedKeyCacheSize / 2);
}

function createOpenError(reason: string): LockstepError {
  return new LockstepError('internal', `a sealed record does not open: it ${reason}`);
}

/**
 * Builds a context's additional authenticated data (AAD) in a reused buffer. Each result is valid only until the next
 * call.
 */
export class AeadAdditionalDataBuilder {
  readonly #buffer: Buffer;
  readonly #locationOffset: number;

  constructor(context: RecordEncryptionContext) {
    const clusterId = encodeName(context.clusterId, 'cluster id');
    const purpose = encodeName(context.purpose, 'purpose');
    const head = Buffer.concat([Buffer.from([formatVersion, 0, 0, 0, 0]), clusterId, purpose]);
    this.#locationOffset = head.length;
    this.#buffer = Buffer.alloc(head.length + recordStorageLocationBytesMax);
    this.#buffer.set(head);
  }

  build(keyVersion: number, location: RecordLocation): Buffer {
    const length = typeof location === 'string' ? Buffer.byteLength(location) : location.length;
    if (length > recordStorageLocationBytesMax)
      throw new LockstepError(
        'too-large',
        `a sealed record's location must be at most ${recordStorageLocationBytesMax} bytes, got ${length}`,
      );
    this.#buffer.writeUInt32BE(keyVersion, 1);
    if (typeof location === 'string') this.#buffer.write(location, this.#locationOffset, 'utf8');
    else this.#buffer.set(location, this.#locationOffset);
    return this.#buffer.subarray(0, this.#locationOffset + length);
  }
}

function toAdditionalData(context: RecordEncryptionContext | AeadAdditionalDataBuilder): AeadAdditionalDataBuilder {
  return context instanceof AeadAdditionalDataBuilder ? context : new AeadAdditionalDataBuilder(context);
}

function encodeName(name: string, label: string): Buffer {
  const bytes = Buffer.from(name);
  if (bytes.length === 0 || bytes.length > encryptionContextFieldBytesMax)
    throw new LockstepError(
      'invalid-input',
      `${label} must have 1 to ${encryptionContextFieldBytesMax} bytes, not ${bytes.length}`,
    );
  return Buffer.concat([Buffer.from([bytes.length]), bytes]);
}
