// Formats distinguished names as RFC 4514 strings, last attribute first, matching Go and Vault.
import { decodeOid } from './der.ts';
import { DerReader } from './der-reader.ts';
import * as oids from './oids.ts';
import { decodeAsn1String } from './asn1-string.ts';

interface Attribute {
  /** DER-encoded OID of the attribute type. */
  readonly type: Uint8Array;
  readonly tag: number;
  readonly content: Uint8Array;
  /** The value with its tag and length. */
  readonly whole: Uint8Array;
}

/**
 * Formats a DER name, such as `CN=Root,O=Example`. Attributes with no short name or a non-string value appear in hex.
 */
export function formatDistinguishedName(name: Uint8Array, what: string): string {
  const sets = parseNameAttributes(name, what).map((set) => set.map(formatAttribute).join('+'));
  return sets.reverse().join(',');
}

/** Returns the last common name in a DER name, or an empty string if there is none. */
export function getCommonName(name: Uint8Array, what: string): string {
  const found = parseNameAttributes(name, what)
    .flat()
    .findLast(({ type }) => oids.commonName.equals(type));
  return found === undefined ? '' : (decodeAsn1String(found) ?? '');
}

/**
 * Lists the attributes that are in the DER name `requested` but not in `issued`. Ignores order, string type and empty
 * values.
 */
export function listMissingSubjectAttributes(requested: Uint8Array, issued: Uint8Array): readonly string[] {
  const identify = (one: Attribute): string => `${decodeOid(one.type)}=${decodeAsn1String(one)}`;
  const present = new Set(parseNameAttributes(issued, 'subject').flat().map(identify));
  const attributes = parseNameAttributes(requested, 'subject').flat();
  return attributes.filter((one) => one.content.length > 0 && !present.has(identify(one))).map(formatAttribute);
}

/** Returns the attributes of each RDN in a DER name. */
export function parseNameAttributes(name: Uint8Array, what: string): readonly (readonly Attribute[])[] {
  const reader = new DerReader(name, what).enter(0x30);
  const sets: Attribute[][] = [];
  while (!reader.isAtEnd) {
    const set = reader.enter(0x31);
    const attributes: Attribute[] = [];
    while (!set.isAtEnd) {
      const attribute = set.enter(0x30);
      attributes.push({ type: attribute.next(0x06).whole, ...attribute.any() });
    }
    sets.push(attributes);
  }
  return sets;
}

/** Attribute short names from RFC 4514 §3 and Go, keyed by the last arc of OID 2.5.4.x. */
const shortNames: ReadonlyMap<number, string> = new Map([
  [3, 'CN'],
  [5, 'SERIALNUMBER'],
  [6, 'C'],
  [7, 'L'],
  [8, 'ST'],
  [9, 'STREET'],
  [10, 'O'],
  [11, 'OU'],
  [17, 'POSTALCODE'],
]);
/** DER prefix of the OIDs under 2.5.4. */
const x520 = Buffer.from([0x06, 0x03, 0x55, 0x04]);

function formatAttribute(attribute: Attribute): string {
  const { type, whole } = attribute;
  const shortName = x520.equals(type.subarray(0, -1)) ? shortNames.get(type.at(-1) ?? 0) : undefined;
  const text = decodeAsn1String(attribute);
  if (shortName === undefined || text === undefined) return `${decodeOid(type)}=#${Buffer.from(whole).toString('hex')}`;
  return `${shortName}=${escapeValue(text)}`;
}

/** Escapes an attribute value (RFC 4514 §2.4). */
function escapeValue(text: string): string {
  return text.replace(/^[ #]|[,+"\\<>;]| $/g, '\\$&');
}
