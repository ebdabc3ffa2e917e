// Builds distinguished names (RFC 5280 §4.1.2.4) with the same bytes as Vault, so that a reissued CA matches its
// earlier certificates.
import { LockstepError } from '@lockstep/contract/errors';
import {
  type Der,
  isAsn1PrintableString,
  oid,
  printableString,
  sequence,
  buildSingleElementSet,
  buildTaggedValue,
  encode,
  utf8String,
} from './der.ts';
import { subjectValueLengthMax } from './limits.ts';
import * as oids from './oids.ts';

/** Attribute types by request field. */
const attributeTypes = {
  country: oid('2.5.4.6'),
  province: oid('2.5.4.8'),
  locality: oid('2.5.4.7'),
  street_address: oid('2.5.4.9'),
  postal_code: oid('2.5.4.17'),
  organization: oid('2.5.4.10'),
  ou: oids.organizationalUnit,
  common_name: oids.commonName,
  serial_number: oids.serialNumber,
  user_ids: oids.userId,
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
export interface PerCertificateSubjectAttributes {
  readonly commonName: string | undefined;
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
}

/** Fields in the order of encoding. */
const organisationFields = [
  'country',
  'province',
  'locality',
  'street_address',
  'postal_code',
  'organization',
  'ou',
] as const;

/**
 * Encodes the attributes that precede the common name. Throws `invalid-input` if a value is too long or has invalid
 * characters.
 */
export function encodeOrganisationAttributes(organisation: SubjectOrganisation): readonly Der[] {
  return organisationFields.flatMap((field) => {
    // The values of one field form one SET, whose elements DER sorts (X.690 §11.6).
    const values = [...new Set(organisation[field])].map((value) => encode(attribute(field, value)));
    return values.length === 0
      ? []
      : [
          buildTaggedValue(
            0x31,
            values.sort((a, b) => a.compare(b)),
          ),
        ];
  });
}

/** Builds a complete subject name. Throws `invalid-input` if a value is too long or has invalid characters. */
export function buildSubjectName(organisation: readonly Der[], identity: PerCertificateSubjectAttributes): Der {
  const attributes: Der[] = [];
  if (identity.commonName !== undefined) attributes.push(attribute('common_name', identity.commonName));
  if (identity.serialNumber !== undefined) attributes.push(attribute('serial_number', identity.serialNumber));
  for (const id of identity.userIds) attributes.push(attribute('user_ids', id));
  return sequence(...organisation, ...attributes.map(buildSingleElementSet));
}

/** Reports whether a DER name has no attributes. */
export const isEmptyName = (name: Der): boolean => name.length === sequence().length;

function attribute(field: keyof typeof attributeTypes, value: string): Der {
  const max = subjectValueLengthMax;
  if (value.length > max * 2 || Array.from(value).length > max)
    throw new LockstepError('invalid-input', `${field} must be at most ${max} characters long in a certificate`);
  if (hasControlCharacter(value))
    throw new LockstepError('invalid-input', `${field} must not contain control characters`);
  return sequence(attributeTypes[field], isAsn1PrintableString(value) ? printableString(value) : utf8String(value));
}

/** Reports whether `text` contains C0, DEL or C1 controls, Unicode line separators or bidirectional controls. */
export function hasControlCharacter(text: string): boolean {
  // oxlint-disable-next-line no-control-regex -- control characters are what it looks for.
  return /[\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/.test(text);
}
