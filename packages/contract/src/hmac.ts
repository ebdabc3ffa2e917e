import { createHmac, hash, type KeyObject } from 'node:crypto';

const blockBytes = 64;
const digestBytes = 32;
/** A longer message uses `createHmac`, whose setup then matters little. It fits a certificate in PEM. */
const messageBytesMax = 8_192;

/** The inputs of the two hashes. Each starts with the padded key. */
interface HashInputs {
  readonly inner: Buffer;
  readonly outer: Buffer;
}

const inputsByKey = new WeakMap<KeyObject, HashInputs>();
/** OpenSSL also erases a key when its object is collected. */
const eraser = new FinalizationRegistry<Buffer>((bytes) => bytes.fill(0));

/**
 * Computes HMAC-SHA256 (RFC 2104) with two one-shot hashes. For a short message, that is faster than `createHmac`, which
 * creates a native object. Each key retains a buffer of 8 KiB, so use this function only for a few long-lived keys.
 *
 * @param data - Text is encoded as UTF-8.
 */
export function computeHmac(key: KeyObject, data: string | Uint8Array, encoding: 'hex' | 'base64url'): string {
  const isText = typeof data === 'string';
  if (data.length * (isText ? 3 : 1) > messageBytesMax) return createHmac('sha256', key).update(data).digest(encoding);
  const { inner, outer } = inputsByKey.get(key) ?? padKey(key);
  if (!isText) inner.set(data, blockBytes);
  const length = blockBytes + (isText ? inner.write(data, blockBytes) : data.length);
  const input = new Uint8Array(inner.buffer, 0, length);
  // A digest as a string is cheaper than a Buffer.
  outer.write(hash('sha256', input, 'binary'), blockBytes, 'latin1');
  // The message can be a secret.
  input.fill(0, blockBytes);
  return hash('sha256', outer, encoding);
}

function padKey(key: KeyObject): HashInputs {
  const bytes = Buffer.alloc(2 * blockBytes + messageBytesMax + digestBytes);
  const inputs = { inner: bytes, outer: bytes.subarray(blockBytes + messageBytesMax) };
  const exported = key.export();
  const block = exported.length > blockBytes ? hash('sha256', exported, 'buffer') : exported;
  for (let at = 0; at < blockBytes; at++) {
    inputs.inner[at] = (block[at] ?? 0) ^ 0x36;
    inputs.outer[at] = (block[at] ?? 0) ^ 0x5c;
  }
  exported.fill(0);
  block.fill(0);
  inputsByKey.set(key, inputs);
  eraser.register(key, bytes);
  return inputs;
}
