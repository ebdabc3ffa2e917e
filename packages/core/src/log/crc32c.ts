/**
 * Computes the CRC-32C (RFC 3720, appendix B.4) of the byte range [from, until). LevelDB uses this checksum, and Node's
 * zlib has only CRC-32.
 */
export function crc32c(bytes: Uint8Array, from: number, until: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const table = tables;
  let crc = -1;
  let at = from;
  // Process eight bytes at a time (slicing-by-8), in signed 32-bit arithmetic. A node checks its whole log at startup.
  for (; at + 8 <= until; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      (table[1792 + (low & 255)] ?? 0) ^
      (table[1536 + ((low >>> 8) & 255)] ?? 0) ^
      (table[1280 + ((low >>> 16) & 255)] ?? 0) ^
      (table[1024 + (low >>> 24)] ?? 0) ^
      (table[768 + (high & 255)] ?? 0) ^
      (table[512 + ((high >>> 8) & 255)] ?? 0) ^
      (table[256 + ((high >>> 16) & 255)] ?? 0) ^
      (table[high >>> 24] ?? 0);
  }
  for (; at < until; at++) crc = (table[(crc ^ view.getUint8(at)) & 255] ?? 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Recovers the original CRC from the masked form that LevelDB stores (rotated, plus a constant). */
export function unmaskCrc(masked: number): number {
  const rotated = (masked - 0xa282_ead8) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}

const tables = buildCastagnoliTables();

function buildCastagnoliTables(): Int32Array {
  const table = new Int32Array(8 * 256);
  for (let value = 0; value < 256; value++) {
    let crc = value;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
    table[value] = crc;
  }
  for (let at = 256; at < table.length; at++) {
    const previous = table[at - 256] ?? 0;
    table[at] = (table[previous & 255] ?? 0) ^ (previous >>> 8);
  }
  return table;
}
