// Encodes and parses PEM (RFC 7468).
import { fieldError } from '@lockstep/contract/errors';

/** Encodes DER as a PEM block without a trailing newline, matching Vault's responses. */
export function encodePem(label: string, der: Uint8Array): string {
  const base64 = Buffer.from(der.buffer, der.byteOffset, der.length).toString('base64');
  let text = `-----BEGIN ${label}-----\n`;
  for (let at = 0; at < base64.length; at += 64) text += `${base64.slice(at, at + 64)}\n`;
  return `${text}-----END ${label}-----`;
}

export interface PemDecodeOptions {
  readonly field: string;
  readonly labels: readonly string[];
  readonly bytesMax: number;
}

/**
 * Decodes the only PEM block that has one of `labels`, ignoring other blocks and text (RFC 7468 §2). Throws
 * `invalid-input` if there is no such block or more than one, or if any block is malformed.
 */
export function decodePem(text: string, { field, labels, bytesMax }: PemDecodeOptions): Buffer {
  if (text.trim() === '') throw fieldError(field, 'contains no data');
  const [block, second] = parsePemBlocks(text, field).filter(({ label }) => labels.includes(label));
  if (block === undefined) throw fieldError(field, `must be a PEM block of the kind ${labels.join(' or ')}`);
  if (second !== undefined) throw fieldError(field, `must be one PEM block, but has a second ${second.label}`);
  if (block.der.length > bytesMax) throw fieldError(field, `must be at most ${bytesMax} bytes of DER`);
  return block.der;
}

export interface PemBlock {
  readonly label: string;
  readonly der: Buffer;
}

/**
 * Parses all blocks of a PEM bundle in order, ignoring surrounding text. Throws `invalid-input` for a malformed or
 * unterminated block.
 */
export function parsePemBlocks(text: string, field: string): readonly PemBlock[] {
  const blocks: PemBlock[] = [];
  const begin = /-----BEGIN ([A-Z0-9 ]{1,64})-----/g;
  for (let found = begin.exec(text); found !== null; found = begin.exec(text)) {
    const label = found[1] ?? '';
    const footer = `-----END ${label}-----`;
    const end = text.indexOf(footer, begin.lastIndex);
    if (end < 0) throw fieldError(field, `has an unterminated ${label} block`);
    const body = text.slice(begin.lastIndex, end).replaceAll(/[\r\n\t ]/g, '');
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(body) || body.length % 4 !== 0)
      throw fieldError(field, 'holds a PEM block that is not base64, or is encrypted');
    blocks.push({ label, der: Buffer.from(body, 'base64') });
    begin.lastIndex = end + footer.length;
  }
  return blocks;
}
