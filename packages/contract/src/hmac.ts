import { createHmac, hash, type KeyObject } from 'node:crypto';

const blockBytes = 64;
const digestBytes = 32;
/** Maximum size of a short message. For a longer one, the fixed cost of `createHmac` no longer matters. */
const shortMessageBytesMax = 2048;

/** Zeroes the padded keys of a collected instance, as OpenSSL does for a collected `KeyObject`. */
const paddedKeys = new FinalizationRegistry<Buffer>((bytes) => bytes.fill(0));

/**
 * Computes HMAC-SHA256 (RFC 2104) under one key. `createHmac` builds a stream and a native context for each message,
 * which costs several times more than the two hashes of a short one.
 */
export class HmacSha256 {
  readonly #key: KeyObject;
  /** The key XOR ipad, followed by space for a short message. */
  readonly #inner: Buffer;
  /** The key XOR opad, followed by space for the inner hash. */
  readonly #outer: Buffer;

  constructor(key: KeyObject) {
    this.#key = key;
    const both = Buffer.alloc(2 * blockBytes + digestBytes + shortMessageBytesMax);
    this.#outer = both.subarray(0, blockBytes + digestBytes);
    this.#inner = both.subarray(blockBytes + digestBytes);
    const exported = key.export();
    const bytes = exported.length > blockBytes ? hash('sha256', exported, 'buffer') : exported;
    for (let at = 0; at < blockBytes; at++) {
      this.#inner[at] = (bytes[at] ?? 0) ^ 0x36;
      this.#outer[at] = (bytes[at] ?? 0) ^ 0x5c;
    }
    exported.fill(0);
    bytes.fill(0);
    paddedKeys.register(this, both);
  }

  /** Returns the HMAC of bytes, or of a string's UTF-8 encoding. Keeps no copy of the message. */
  digest(message: string | Uint8Array, encoding: 'hex' | 'base64url'): string {
    const isText = typeof message === 'string';
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    if (message.length * (isText ? 3 : 1) > shortMessageBytesMax)
      return createHmac('sha256', this.#key).update(message).digest(encoding);
    const inner = this.#inner;
    const end = blockBytes + (isText ? inner.write(message, blockBytes) : message.length);
    if (!isText) inner.set(message, blockBytes);
    // Get the hash as a string. Allocating a Buffer would take longer than computing the hash.
    this.#outer.write(hash('sha256', inner.subarray(0, end), 'binary'), blockBytes, 'latin1');
    inner.fill(0, blockBytes, end);
    return hash('sha256', this.#outer, encoding);
  }
}
