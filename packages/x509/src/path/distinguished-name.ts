import { isUtf8 } from 'node:buffer';
import { LockstepError } from '@lockstep/contract/errors';
import type { DerElement } from '../der-reader.ts';
import { parseNameAttributes } from '../format-name.ts';

/**
 * Returns the form in which DER names are compared. As in OpenSSL, it ignores the string type, ASCII case and insignificant spaces
 * (RFC 5280 §7.1). A name is within a subtree exactly if its form starts with the subtree's.
 *
 * @throws {LockstepError} `invalid-input` if the name is malformed.
 */
export function canonicalName(name: Uint8Array): string {
  const rdns = parseNameAttributes(name, 'name').map((rdn) =>
    rdn.map((attribute) => {
      const type = Buffer.from(attribute.type).toString('hex');
      const text = decodeString(attribute);
      if (text === undefined) return `${type}#${Buffer.from(attribute.whole).toString('hex')}`;
      const folded = text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
      return `${type}=${folded.replaceAll(/[\t-\r ]+/g, ' ').replaceAll(/^ | $/g, '')}`;
    }),
  );
  return rdns.map((rdn) => JSON.stringify(rdn.sort())).join('');
}

/** Returns the values of one attribute type. A value that is not a string is empty. */
export function attributeValues(name: Uint8Array, type: Buffer): readonly string[] {
  const attributes = parseNameAttributes(name, 'name').flat();
  return attributes.filter((one) => type.equals(one.type)).map((one) => decodeString(one) ?? '');
}

const [bitString, utf8String, bmpString] = [0x03, 0x0c, 0x1e];
/** NumericString, PrintableString, TeletexString, IA5String and VisibleString. */
const singleByteStrings: readonly number[] = [0x12, 0x13, 0x14, 0x16, 0x1a];

function decodeString({ tag, content }: Pick<DerElement, 'tag' | 'content'>): string | undefined {
  const bytes = Buffer.from(content);
  if (tag === utf8String && isUtf8(bytes)) return bytes.toString('utf8');
  if (singleByteStrings.includes(tag)) return bytes.toString('latin1');
  if (tag === bmpString && bytes.length % 2 === 0) return bytes.swap16().toString('utf16le');
  // OpenSSL decodes further encodings as text. Comparing those as bytes would let a name evade an excluded subtree.
  if (tag !== bitString) throw new LockstepError('invalid-input', 'a name has an unsupported string encoding');
  return undefined;
}
