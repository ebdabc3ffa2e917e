// Builds distinguished names (RFC 5280 §4.1.2.4) with one attribute per RelativeDistinguishedName.
import { LockstepError } from '@lockstep/contract/errors';
import {
  type Der,
  isAsn1PrintableString,
  oid,
  printableString,
  sequence,
  buildSingleElementSet,
  utf8String,
} from './der.ts';

interface AttributeKind {
  readonly field: string;
  readonly oid: Buffer;
  /** Maximum length in characters (RFC 5280 appendix A.1). */
  readonly max: number;
  /** Whether RFC 5280 restricts the attribute to PrintableString. */
  readonly mustBePrintable: boolean;
}

const kind = (field: string, dotted: string, max: number, mustBePrintable = false): AttributeKind => ({
  field,
  oid: oid(dotted),
  max,
  mustBePrintable,
});

/** Subject attributes, in the order that Go and Vault encode them. */
const kinds = {
  country: kind('country', '2.5.4.6', 2, true),
  organization: kind('organization', '2.5.4.10', 64),
  ou: kind('ou', '2.5.4.11', 64),
  locality: kind('locality', '2.5.4.7', 128),
  province: kind('province', '2.5.4.8', 128),
  street_address: kind('street_address', '2.5.4.9', 128),
  postal_code: kind('postal_code', '2.5.4.17', 40),
  common_name: kind('common_name', '2.5.4.3', 64),
  serial_number: kind('serial_number', '2.5.4.5', 64, true),
  user_ids: kind('user_ids', '0.9.2342.19200300.100.1.1', 256),
} as const;

/** Organization and address attributes of a subject, taken from a role or an issuer request. */
export interface SubjectOrganisation {
  readonly country: readonly string[];
  readonly organization: readonly string[];
  readonly ou: readonly string[];
  readonly locality: readonly string[];
  readonly province: readonly string[];
  readonly street_address: readonly string[];
  readonly postal_code: readonly string[];
}

/** Subject attributes that are specific to one certificate. */
export interface SubjectIdentity {
  readonly commonName: string | undefined;
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
}

const organisationFields = [
  'country',
  'organization',
  'ou',
  'locality',
  'province',
  'street_address',
  'postal_code',
] as const;

/**
 * Encodes the attributes that precede the common name. Throws `invalid-input` if a value is too long or has invalid
 * characters.
 */
export function encodeOrganisationAttributes(organisation: SubjectOrganisation): readonly Der[] {
  return organisationFields.flatMap((field) => organisation[field].map((value) => attribute(kinds[field], value)));
}

/** Builds a complete subject name. Throws `invalid-input` if a value is too long or has invalid characters. */
export function buildSubjectName(organisation: readonly Der[], identity: SubjectIdentity): Der {
  const attributes: Der[] = [];
  if (identity.commonName !== undefined) attributes.push(attribute(kinds.common_name, identity.commonName));
  if (identity.serialNumber !== undefined) attributes.push(attribute(kinds.serial_number, identity.serialNumber));
  for (const id of identity.userIds) attributes.push(attribute(kinds.user_ids, id));
  return sequence(...organisation, ...attributes);
}

function attribute({ field, oid, max, mustBePrintable }: AttributeKind, value: string): Der {
  if (value.length > max * 2 || Array.from(value).length > max)
    throw new LockstepError('invalid-input', `${field} must be at most ${max} characters long in a certificate`);
  if (hasControlCharacter(value))
    throw new LockstepError('invalid-input', `${field} must not contain control characters`);
  const printable = isAsn1PrintableString(value);
  if (mustBePrintable && !printable)
    throw new LockstepError('invalid-input', `${field} must be made of PrintableString's characters (X.680)`);
  if (field === 'country' && value.length !== 2)
    throw new LockstepError('invalid-input', 'country must be a code of two letters (ISO 3166)');
  return buildSingleElementSet(sequence(oid, printable ? printableString(value) : utf8String(value)));
}

/** Reports whether `text` contains C0, DEL or C1 controls, Unicode line separators or bidirectional controls. */
export function hasControlCharacter(text: string): boolean {
  // oxlint-disable-next-line no-control-regex -- control characters are what it looks for.
  return /[\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/.test(text);
}
