import { hash, type KeyObject } from 'node:crypto';
import type { VersionedValue } from './stored-value.ts';

export const digestBytes = 32;
const lengthsBytes = 16;

/**
 * Computes the state digest: the XOR of the hashes of all records (MSet-XOR-Hash; Clarke et al., 2003). The same XOR
 * operation adds or removes a record.
 *
 * A record consists of its storage key, version and plaintext. Its hash is SHA-256(secret, record, secret), as in RFC
 * 1828. The per-cluster secret keeps the digest from revealing the data.
 */
export class StateRecordHasher {
  readonly #key: KeyObject;
  /** Reusable buffer for the hash input. It holds one record between two copies of the secret key. */
  #scratch: Buffer;
  readonly #keyBytes: number;

  constructor(key: KeyObject) {
    this.#key = key;
    const bytes = key.export();
    this.#keyBytes = bytes.length;
    this.#scratch = Buffer.allocUnsafeSlow(64 * 1024);
    this.#scratch.set(bytes);
    bytes.fill(0);
  }

  usesKey(key: KeyObject): boolean {
    return this.#key === key;
  }

  toggle(digest: Uint8Array, fullKey: string, { version, value }: VersionedValue): void {
    const keyBytes = this.#keyBytes;
    const bytesNeeded = 2 * keyBytes + lengthsBytes + fullKey.length * 3 + value.length;
    if (bytesNeeded > this.#scratch.length) this.#grow(2 * bytesNeeded);
    const scratch = this.#scratch;
    const nameLength = scratch.write(fullKey, keyBytes + lengthsBytes, 'utf8');
    scratch.writeUInt32LE(nameLength, keyBytes);
    scratch.writeUInt32LE(version % 2 ** 32, keyBytes + 4);
    scratch.writeUInt32LE(Math.floor(version / 2 ** 32), keyBytes + 8);
    scratch.writeUInt32LE(value.length, keyBytes + 12);
    const valueOffset = keyBytes + lengthsBytes + nameLength;
    scratch.set(value, valueOffset);
    const end = valueOffset + value.length;
    scratch.copyWithin(end, 0, keyBytes);
    // Get the hash as a string. Allocating a Buffer would take longer than computing the hash.
    const element = hash('sha256', scratch.subarray(0, end + keyBytes), 'binary');
    for (let i = 0; i < digestBytes; i++) digest[i] = (digest[i] ?? 0) ^ element.charCodeAt(i);
  }

  /** Zeroes the buffer that contains the key and the last hashed record. */
  wipe(): void {
    this.#scratch.fill(0);
  }

  #grow(bytes: number): void {
    const grown = Buffer.allocUnsafeSlow(bytes);
    grown.set(this.#scratch.subarray(0, this.#keyBytes));
    this.#scratch.fill(0);
    this.#scratch = grown;
  }
}

/** XORs `other` into `digest` in place. */
export function xorDigest(digest: Uint8Array, other: Uint8Array): void {
  for (let i = 0; i < digestBytes; i++) digest[i] = (digest[i] ?? 0) ^ (other[i] ?? 0);
}
