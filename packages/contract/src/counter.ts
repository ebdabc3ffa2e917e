/** Decodes a counter stored as eight big-endian bytes. A missing value is 0. */
export function readCounter(value: Uint8Array | undefined): number {
  if (value === undefined) return 0;
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  return Number(view.getBigUint64(0));
}

/**
 * Encodes a counter as eight big-endian bytes.
 *
 * @throws {RangeError} If `count` is negative or not a safe integer.
 */
export function encodeCounter(count: number): Uint8Array {
  if (!Number.isSafeInteger(count) || count < 0)
    throw new RangeError(`a counter must be a safe integer, not negative: ${count}`);
  const value = new Uint8Array(8);
  new DataView(value.buffer).setBigUint64(0, BigInt(count));
  return value;
}
