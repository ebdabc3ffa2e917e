// Renders QR codes as 1-bit grayscale PNG images (ISO/IEC 15948).
import { crc32, deflateSync } from 'node:zlib';
import encodeQr from 'qr';

/**
 * Renders `text` as a QR code at the largest integer scale that fits in `pixels`, and at least one pixel per module.
 */
export function renderQrCodePng(text: string, pixels: number): Buffer {
  const modules = encodeQr(text, 'raw', { ecc: 'medium', border: 4 });
  const scale = Math.max(1, Math.floor(pixels / modules.length));
  const size = modules.length * scale;
  const rows = modules.flatMap((row) => Array.from({ length: scale }, () => encodeScanline(row, scale)));
  const header = Buffer.alloc(13);
  header.writeUInt32BE(size, 0);
  header.writeUInt32BE(size, 4);
  header[8] = 1;
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    encodeChunk('IHDR', header),
    encodeChunk('IDAT', deflateSync(Buffer.concat(rows))),
    encodeChunk('IEND', Buffer.alloc(0)),
  ]);
}

/** Encodes one PNG scanline. The leading zero byte selects no filter, and a set bit is white. */
function encodeScanline(modules: readonly boolean[], scale: number): Buffer {
  const row = Buffer.alloc(1 + Math.ceil((modules.length * scale) / 8));
  for (let at = 0; at < modules.length * scale; at++) {
    const byte = 1 + (at >> 3);
    if (modules[Math.floor(at / scale)] === false) row[byte] = (row[byte] ?? 0) | (0x80 >> (at & 7));
  }
  return row;
}

function encodeChunk(type: string, content: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(type, 'latin1'), content]);
  const length = Buffer.alloc(4);
  const checksum = Buffer.alloc(4);
  length.writeUInt32BE(content.length);
  checksum.writeUInt32BE(crc32(body));
  return Buffer.concat([length, body, checksum]);
}
