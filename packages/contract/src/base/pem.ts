// Encodes and parses PEM (RFC 7468), for all packages.
import { fieldError } from '../errors.ts';

/** Encodes DER as a PEM block without a trailing newline, matching Vault's responses. */
export function encodePem(label: string, der: Uint8Array): string {
  const base64 = Buffer.from(der.buffer, der.byteOffset, der.length).toString('base64');
  let text = `-----BEGIN ${label}-----\n`;
  for (let at = 0; at < base64.length; at += 64) text += `${base64.slice(at, at + 64)}\n`;
  return `${text}-----END ${label}-----`;
}

/** Encodes blocks as the text of a file, each with a trailing newline. */
export function encodePemBlocks(blocks: readonly PemBlock[]): string {
  return blocks.map(({ label, der }) => `${encodePem(label, der)}\n`).join('');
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

export interface ParsedPemBlock extends PemBlock {
  /** The index of the block's first character in the text. */
  readonly offset: number;
}

/**
 * Parses the blocks of a PEM bundle in order. It ignores text around the blocks and any white space inside them, and
 * needs no line ends. Like OpenSSL, it ignores a block whose BEGIN line is commented out with `#`.
 *
 * @param field - Names the text in an error.
 * @param isWanted - Selects blocks by their label. Other blocks are not examined.
 * @throws {LockstepError} `invalid-input`, with the line, for a malformed or unterminated block.
 */
export function parsePemBlocks(
  text: string,
  field: string,
  isWanted?: (label: string) => boolean,
): readonly ParsedPemBlock[] {
  const blocks: ParsedPemBlock[] = [];
  const begin = /(^[ \t]*#[# \t]*)?-----BEGIN ([A-Z0-9 ]{1,64})-----/gm;
  for (let found = begin.exec(text); found !== null; found = begin.exec(text)) {
    const [, commentMark, label = ''] = found;
    if (commentMark !== undefined || isWanted?.(label) === false) continue;
    const offset = found.index;
    const footer = `-----END ${label}-----`;
    const end = text.indexOf(footer, begin.lastIndex);
    if (end < 0) throw fieldError(field, `has an unterminated ${label} block at line ${countLines(text, offset)}`);
    const body = text.slice(begin.lastIndex, end).replaceAll(/\s/g, '');
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(body) || body.length % 4 !== 0)
      throw fieldError(field, `has a ${label} block at line ${countLines(text, offset)} that ${describeBody(body)}`);
    blocks.push({ label, der: Buffer.from(body, 'base64'), offset });
    begin.lastIndex = end + footer.length;
  }
  return blocks;
}

/** Says why a block's body, without its white space, is not base64. */
function describeBody(body: string): string {
  // RFC 1421, section 4.6.1.1.
  if (body.startsWith('Proc-Type:4,ENCRYPTED'))
    return 'is encrypted with a passphrase; remove the passphrase with openssl pkey';
  if (body.includes('-----BEGIN')) return 'has no END line';
  if (body.includes('\\n')) return 'has the two characters \\n in place of its line ends';
  return 'is not base64';
}

function countLines(text: string, end: number): number {
  let count = 1;
  for (let at = 0; at < end; at++) if (text[at] === '\n') count++;
  return count;
}

/** Returns the label of a text's first block, which may be malformed. */
export function findFirstPemLabel(text: string): string | undefined {
  let first: string | undefined;
  parsePemBlocks(text, 'text', (label) => {
    first ??= label;
    return false;
  });
  return first;
}

/** Reports whether OpenSSL reads a block with this label as a certificate. */
export function isCertificateLabel(label: string): boolean {
  return label === 'CERTIFICATE' || label === 'TRUSTED CERTIFICATE' || label === 'X509 CERTIFICATE';
}

/** Reports whether `bytes` is exactly one DER SEQUENCE, as every certificate, key, CSR and CRL is (X.690, 8.1.3). */
export function isDer(bytes: Buffer): boolean {
  const [tag, first = 0] = bytes;
  if (tag !== 0x30) return false;
  if (first < 0x80) return bytes.length === 2 + first;
  const lengthBytes = first - 0x80;
  if (lengthBytes < 1 || lengthBytes > 4 || bytes.length < 2 + lengthBytes) return false;
  return bytes.length === 2 + lengthBytes + bytes.readUIntBE(2, lengthBytes);
}
