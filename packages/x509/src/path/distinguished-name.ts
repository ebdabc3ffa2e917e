import { LockstepError } from '@lockstep/contract/errors';
import type { DerElement } from '../der-reader.ts';
import { parseNameAttributes } from '../format-name.ts';
import { decodeAsn1String } from '../asn1-string.ts';

/**
 * Converts a DER distinguished name to a canonical string for comparison. As in OpenSSL, it ignores the string type,
 * ASCII case and insignificant spaces (RFC 5280 §7.1). A name is within a subtree if the subtree's canonical string is
 * a prefix of its own.
 *
 * @throws {LockstepError} `invalid-input` if the name is malformed.
 */
export function canonicalizeDistinguishedName(name: Uint8Array): string {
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

/**
 * Returns all values of one attribute type in a distinguished name. Non-string values are returned as empty strings.
 */
export function getAttributeValues(name: Uint8Array, type: Buffer): readonly string[] {
  const attributes = parseNameAttributes(name, 'name').flat();
  return attributes.filter((one) => type.equals(one.type)).map((one) => decodeString(one) ?? '');
}

const bitString = 0x03;

function decodeString({ tag, content }: Pick<DerElement, 'tag' | 'content'>): string | undefined {
  const text = decodeAsn1String({ tag, content });
  if (text !== undefined) return text;
  // Reject unsupported string encodings. OpenSSL decodes some of them as text. Comparing such a name as raw bytes could
  // miss a name constraint that excludes it.
  if (tag !== bitString) throw new LockstepError('invalid-input', 'a name has an unsupported string encoding');
  return undefined;
}
