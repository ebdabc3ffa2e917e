// DER (X.690) encoder. Values form a tree with precomputed lengths, so a certificate is written to one buffer in a
// single pass.

/** A DER value: either encoded bytes or a tree node that has not been serialized yet. */
export type Der = Uint8Array | DerNode;

interface DerNode {
  readonly tag: number;
  readonly contentLength: number;
  /** Total encoded size, including the tag and length bytes. */
  readonly length: number;
  readonly parts: readonly Der[];
}

export function encode(der: Der): Buffer {
  const out = Buffer.allocUnsafe(der.length);
  write(out, 0, der);
  return out;
}

function write(out: Buffer, start: number, der: Der): number {
  if (der instanceof Uint8Array) {
    out.set(der, start);
    return start + der.length;
  }
  let at = start;
  out[at++] = der.tag;
  at = writeLength(out, at, der.contentLength);
  for (const part of der.parts) at = write(out, at, part);
  return at;
}

function writeLength(out: Buffer, at: number, length: number): number {
  if (length < 0x80) {
    out[at] = length;
    return at + 1;
  }
  const bytes = lengthBytes(length);
  out[at] = 0x80 | bytes;
  out.writeUIntBE(length, at + 1, bytes);
  return at + 1 + bytes;
}

function lengthBytes(length: number): number {
  return length < 0x100 ? 1 : length < 0x1_0000 ? 2 : length < 0x100_0000 ? 3 : 4;
}

/** Builds a value with a single-byte tag and `parts` as its content. */
export function buildTaggedValue(tag: number, parts: readonly Der[]): DerNode {
  let contentLength = 0;
  for (const part of parts) contentLength += part.length;
  const header = contentLength < 0x80 ? 2 : 2 + lengthBytes(contentLength);
  return { tag, contentLength, length: header + contentLength, parts };
}

export const sequence = (...parts: readonly Der[]): DerNode => buildTaggedValue(0x30, parts);
/** Builds a SET OF with a single element, which needs no DER sorting. */
export const buildSingleElementSet = (part: Der): DerNode => buildTaggedValue(0x31, [part]);
export const octetString = (content: Der): DerNode => buildTaggedValue(0x04, [content]);
/** Builds an `[n] EXPLICIT` tagged value. */
export const tagExplicit = (n: number, ...parts: readonly Der[]): DerNode => buildTaggedValue(0xa0 | n, parts);
/** Builds a primitive `[n] IMPLICIT` tagged value. */
export const tagImplicit = (n: number, content: Uint8Array): DerNode => buildTaggedValue(0x80 | n, [content]);

const zero = Buffer.from([0]);
/** Builds a BIT STRING with no unused bits. */
export const bitString = (content: Uint8Array): DerNode => buildTaggedValue(0x03, [zero, content]);

/** Builds a named-bit BIT STRING (X.680 §22.7). Bit 0 comes first, and trailing zero bits are omitted. */
export function encodeNamedBits(bits: readonly number[]): DerNode {
  const last = Math.max(...bits);
  const content = Buffer.alloc(2 + (last >> 3));
  content[0] = 7 - (last & 7);
  for (const bit of bits) {
    const at = 1 + (bit >> 3);
    content[at] = (content[at] ?? 0) | (0x80 >> (bit & 7));
  }
  return buildTaggedValue(0x03, [content]);
}

/**
 * Builds a non-negative INTEGER from big-endian bytes. Strips leading zeros and adds a sign byte if the high bit is
 * set.
 */
export function integerFromBytes(bytes: Uint8Array): DerNode {
  let start = 0;
  while (start < bytes.length - 1 && bytes[start] === 0) start++;
  const minimal = bytes.subarray(start);
  return buildTaggedValue(
    0x02,
    (minimal[0] ?? 0) >= 0x80 ? [zero, minimal] : minimal.length === 0 ? [zero] : [minimal],
  );
}

export function integer(n: number): DerNode {
  return integerFromBytes(Buffer.from(n.toString(16).padStart(16, '0'), 'hex'));
}

export const derTrue: Buffer = Buffer.from([0x01, 0x01, 0xff]);
export const derNull: Buffer = Buffer.from([0x05, 0x00]);

export const utf8String = (text: string): DerNode => buildTaggedValue(0x0c, [Buffer.from(text, 'utf8')]);
export const printableString = (text: string): DerNode => buildTaggedValue(0x13, [Buffer.from(text, 'latin1')]);

/** Reports whether `text` contains only PrintableString characters (X.680 §41.4). */
export function isAsn1PrintableString(text: string): boolean {
  return /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(text);
}

/** Encodes a time in whole seconds: UTCTime through 2049, GeneralizedTime afterwards (RFC 5280 §4.1.2.5). */
export function encodeTime(ms: number): DerNode {
  const iso = new Date(ms).toISOString();
  const digits = iso.slice(5, 7) + iso.slice(8, 10) + iso.slice(11, 13) + iso.slice(14, 16) + iso.slice(17, 19);
  return ms < utcTimeEndMs && ms >= utcTimeStartMs
    ? buildTaggedValue(0x17, [Buffer.from(`${iso.slice(2, 4)}${digits}Z`, 'latin1')])
    : buildTaggedValue(0x18, [Buffer.from(`${iso.slice(0, 4)}${digits}Z`, 'latin1')]);
}
/** Encodes a GeneralizedTime regardless of the year, as OCSP requires (RFC 6960 §4.2.1). */
export function encodeGeneralizedTime(ms: number): DerNode {
  const digits = new Date(ms).toISOString().slice(0, 19).replaceAll(/\D/g, '');
  return buildTaggedValue(0x18, [Buffer.from(`${digits}Z`, 'latin1')]);
}
const utcTimeStartMs = Date.UTC(1950, 0, 1);
const utcTimeEndMs = Date.UTC(2050, 0, 1);

/** Encodes a dotted OBJECT IDENTIFIER. Returns undefined if it is invalid. */
export function tryEncodeOid(dotted: string): Buffer | undefined {
  if (dotted.length > 128 || !/^[0-2](\.(0|[1-9]\d{0,14})){1,30}$/.test(dotted)) return undefined;
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  if (first < 2 && second > 39) return undefined;
  const content = [first * 40 + second, ...rest].flatMap(base128);
  return encode(buildTaggedValue(0x06, [Buffer.from(content)]));
}

function base128(arc: number): readonly number[] {
  const digits = [arc % 0x80];
  for (let rest = Math.floor(arc / 0x80); rest > 0; rest = Math.floor(rest / 0x80))
    digits.unshift((rest % 0x80) | 0x80);
  return digits;
}

/** Decodes an OBJECT IDENTIFIER to dotted form. Returns undefined if the encoding is invalid or not canonical. */
export function decodeOid(der: Uint8Array): string | undefined {
  const arcs: number[] = [];
  let arc = 0;
  for (const byte of der.subarray(2)) {
    arc = arc * 0x80 + (byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0;
  }
  const [first = 0, ...rest] = arcs;
  const top = Math.min(2, Math.floor(first / 40));
  const text = [top, first - top * 40, ...rest].join('.');
  return tryEncodeOid(text)?.equals(der) === true ? text : undefined;
}

/** Encodes a constant OBJECT IDENTIFIER and throws if it is invalid. Use `tryEncodeOid` for untrusted input. */
export function oid(dotted: string): Buffer {
  const encoded = tryEncodeOid(dotted);
  if (encoded === undefined) throw new Error(`invariant broken: ${dotted} is not an object identifier`);
  return encoded;
}
