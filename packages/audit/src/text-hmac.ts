import { createHmac, hash, type KeyObject } from 'node:crypto';
import { assert } from '@lockstep/contract/errors';
import { oneShotHmacTextLengthMax } from './limits.ts';

const blockBytes = 64;
const digestBytes = 32;
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const bytesPerCodeUnitMax = 3;

/**
 * Computes HMAC-SHA256 (RFC 2104) of many strings under one key.
 *
 * For a short string, `createHmac` spends most of its time creating and freeing an OpenSSL context, and Node has no
 * one-shot HMAC. Two one-shot hashes over the padded keys give the same result in about half the time.
 */
export class TextHmac {
  readonly #key: KeyObject;
  /** The key XOR ipad, followed by room for the text. */
  readonly #inner = Buffer.alloc(blockBytes + oneShotHmacTextLengthMax * bytesPerCodeUnitMax);
  /** The key XOR opad, followed by room for the inner hash. */
  readonly #outer = Buffer.alloc(blockBytes + digestBytes);

  /** @param key - A secret key of at most 64 bytes. */
  constructor(key: KeyObject) {
    this.#key = key;
    const bytes = key.export();
    assert(bytes.length <= blockBytes, 'the HMAC key must fit in one block');
    for (let at = 0; at < blockBytes; at++) {
      this.#inner[at] = (bytes[at] ?? 0) ^ 0x36;
      this.#outer[at] = (bytes[at] ?? 0) ^ 0x5c;
    }
    bytes.fill(0);
  }

  /** Returns the HMAC of the text's UTF-8 encoding, in hex. */
  digest(text: string): string {
    if (text.length > oneShotHmacTextLengthMax) return createHmac('sha256', this.#key).update(text).digest('hex');
    const end = blockBytes + this.#inner.write(text, blockBytes);
    this.#outer.write(hash('sha256', this.#inner.subarray(0, end), 'binary'), blockBytes, 'binary');
    // The text may be a secret.
    this.#inner.fill(0, blockBytes, end);
    return hash('sha256', this.#outer, 'hex');
  }
}
