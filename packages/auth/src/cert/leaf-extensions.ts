import { fieldError } from '@lockstep/contract/errors';
import { matchesGlob, requireGlobCostWithinLimit } from '@lockstep/contract/glob';
import { decodeOid } from '@lockstep/x509/der';
import { DerReader } from '@lockstep/x509/der-reader';
import type { ParsedCertificate } from '@lockstep/x509/parse-certificate';

interface Extension {
  /** Dotted OID, such as `1.2.3.4`. */
  readonly id: string;
  /** DER value in hex. */
  readonly hex: string;
  /** Decoded value if it is an ASN.1 string, otherwise empty. */
  readonly text: string;
}

function parseExtensions(leaf: ParsedCertificate): readonly Extension[] {
  return leaf.extensions.map(({ id, der }) => {
    const value = openExtensionValue(der);
    const hex = Buffer.from(readExtensionBytes(der)).toString('hex');
    // ASN.1 tags of UTF8String, PrintableString and IA5String.
    const isText = value.peek === 0x0c || value.peek === 0x13 || value.peek === 0x16;
    return { id: decodeOid(id) ?? '', hex, text: isText ? Buffer.from(value.any().content).toString('utf8') : '' };
  });
}

function openExtensionValue(extension: Uint8Array): DerReader {
  const reader = new DerReader(extension, 'certificate').enter(0x30);
  reader.next(0x06);
  reader.optional(0x01);
  return reader.enter(0x04);
}

function readExtensionBytes(extension: Uint8Array): Uint8Array {
  const value = openExtensionValue(extension);
  return value.isAtEnd ? new Uint8Array(0) : value.any().whole;
}

const oidPattern = /^\d+(\.\d+)+$/;

/** Validates `required_extensions`. A malformed rule would otherwise make every login fail without explanation. */
export function validateExtensionRules(rules: readonly string[]): readonly string[] {
  for (const rule of rules) {
    const [oid = '', value] = rule.replace(/^hex:/, '').split(/:(.*)/s);
    if (!oidPattern.test(oid) || value === undefined)
      throw fieldError('required_extensions', `has "${rule}", which is not of the form oid:value or hex:oid:bytes`);
  }
  return rules;
}

export function validateOids(field: string, oids: readonly string[]): readonly string[] {
  const invalid = oids.find((oid) => !oidPattern.test(oid));
  if (invalid !== undefined) throw fieldError(field, `has "${invalid}", which is not an OID such as 1.2.3.4`);
  return oids;
}

/** Reports whether the certificate satisfies every required-extension rule. */
export function hasRequiredExtensions(leaf: ParsedCertificate, rules: readonly string[]): boolean {
  if (rules.length === 0) return true;
  const present = parseExtensions(leaf);
  requireGlobCostWithinLimit('required_extensions', { patterns: rules, texts: present.map(({ hex }) => hex) });
  return rules.every((rule) => {
    const isHex = rule.startsWith('hex:');
    const [oid, pattern = ''] = rule.replace(/^hex:/, '').split(/:(.*)/s);
    return present.some(({ id, hex, text }) =>
      id !== oid ? false : isHex ? matchesGlob(pattern.toLowerCase(), hex) : matchesGlob(pattern, text),
    );
  });
}

/** Returns the values of these extensions as token metadata. As in Vault, OID 1.2.3.4 becomes the key `1-2-3-4`. */
export function certExtensionsToTokenMetadata(
  leaf: ParsedCertificate,
  oids: readonly string[],
): { readonly [key: string]: string } {
  if (oids.length === 0) return {};
  const found = parseExtensions(leaf).filter(({ id }) => oids.includes(id));
  return Object.fromEntries(found.map(({ id, text }) => [id.replaceAll('.', '-'), text]));
}
