import { isUtf8 } from 'node:buffer';
import type { DerElement } from './der-reader.ts';

const utf8String = 0x0c;
const bmpString = 0x1e;
/** NumericString, PrintableString, T61String, IA5String and VisibleString. */
const singleByteStrings: readonly number[] = [0x12, 0x13, 0x14, 0x16, 0x1a];

/**
 * Decodes a string in a distinguished name. A T61String is read as Latin-1, as in Go and OpenSSL. Returns undefined if
 * the string is malformed or its type is unsupported.
 */
export function decodeAsn1String({ tag, content }: Pick<DerElement, 'tag' | 'content'>): string | undefined {
  const bytes = Buffer.from(content);
  if (tag === utf8String && isUtf8(bytes)) return bytes.toString('utf8');
  if (singleByteStrings.includes(tag)) return bytes.toString('latin1');
  if (tag !== bmpString || bytes.length % 2 !== 0) return undefined;
  const text = bytes.swap16().toString('utf16le');
  // BMPString is UCS-2, which has no surrogates.
  return /[\ud800-\udfff]/.test(text) ? undefined : text;
}
