/**
 * Computes the CRC-32C (RFC 3720, appendix B.4) of the byte range [from, until). LevelDB uses this checksum, and Node's
 * zlib has only CRC-32.
 */
export function crc32c(bytes: Uint8Array, from: number, until: number): number {
  let crc = 0xffff_ffff;
  let at = from;
  for (; at + 4 <= until; at += 4) {
    // Process four bytes at a time (slicing-by-4). This is three times as fast, which matters for files of up to 64
    // MiB.
    crc ^=
      (readByte(bytes, at) |
        (readByte(bytes, at + 1) << 8) |
        (readByte(bytes, at + 2) << 16) |
        (readByte(bytes, at + 3) << 24)) >>>
      0;
    crc =
      lookup(768 + (crc & 255)) ^
      lookup(512 + ((crc >>> 8) & 255)) ^
      lookup(256 + ((crc >>> 16) & 255)) ^
      lookup(crc >>> 24);
  }
  for (; at < until; at++) crc = lookup((crc ^ readByte(bytes, at)) & 255) ^ (crc >>> 8);
  return (crc ^ 0xffff_ffff) >>> 0;
}

/** Recovers the original CRC from the masked form that LevelDB stores (rotated, plus a constant). */
export function unmaskCrc(masked: number): number {
  const rotated = (masked - 0xa282_ead8) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}

const tables = buildCastagnoliTables();

function buildCastagnoliTables(): Uint32Array {
  const table = new Uint32Array(4 * 256);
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

function lookup(at: number): number {
  return tables[at] ?? 0;
}

function readByte(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0;
}
