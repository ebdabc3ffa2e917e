/** Unused bytes of a backing buffer that are not worth a copy. */
const wastedBytesMax = 32;

/**
 * Returns `bytes`, or a copy if they are a view into a larger buffer. Call it before keeping bytes in a cache: a small
 * `Buffer` is a view into a 64 KiB pool, and retains the whole pool.
 */
export function compactBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.buffer.byteLength - bytes.length <= wastedBytesMax) return bytes;
  const copy = Buffer.isBuffer(bytes) ? Buffer.allocUnsafeSlow(bytes.length) : new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy;
}
