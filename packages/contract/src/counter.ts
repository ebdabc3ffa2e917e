const counterBytes = 8;

// These functions use no `DataView`, because V8 moves a small array out of its heap when `buffer` is read.

/** Decodes a counter stored as eight big-endian bytes. A missing value is 0. */
export function readCounter(value: Uint8Array | undefined): number {
  if (value === undefined) return 0;
  if (value.length < counterBytes) throw new RangeError(`a counter has ${counterBytes} bytes, not ${value.length}`);
  let count = 0;
  for (let at = 0; at < counterBytes; at++) count = count * 256 + (value[at] ?? 0);
  return count;
}

/**
 * Encodes a counter as eight big-endian bytes.
 *
 * @throws {RangeError} If `count` is negative or not a safe integer.
 */
export function encodeCounter(count: number): Uint8Array {
  if (!Number.isSafeInteger(count) || count < 0)
    throw new RangeError(`a counter must be a safe integer, not negative: ${count}`);
  const value = new Uint8Array(counterBytes);
  for (let at = counterBytes - 1, rest = count; rest > 0; at--, rest = Math.floor(rest / 256)) value[at] = rest % 256;
  return value;
}
