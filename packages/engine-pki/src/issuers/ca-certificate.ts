// Builds the subject and extensions of a CA certificate.
import type { Call, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { type Der, encode } from '@lockstep/x509/der';
import {
  buildCaBasicConstraints,
  buildCaKeyUsage,
  buildExtendedKeyUsage,
  buildSubjectAltName,
  buildSubjectKeyIdentifier,
} from '@lockstep/x509/extensions';
import { countAlternativeNames } from '@lockstep/x509/general-names';
import { encodeOrganisationAttributes, buildSubjectName, isEmptyName } from '@lockstep/x509/subject';
import { parseRequestedNames } from '../certificates/issue-fields.ts';
import { issuerNameIndexKey, urlsConfigKey } from '../keys.ts';
import { roleCodec } from '../facts.generated.ts';
import { type ValidatedNames, checkNames, parseNameRules } from '../roles/name-rules.ts';
import { checkResourceName } from '../roles/resource-name.ts';
import type { CaSubjectParams, CaConstraintParams } from './ca-fields.ts';
import { buildNameConstraints } from './ca-fields.ts';

/** Rules that allow any name. CA creation is restricted by ACL policies instead. */
const anyNameRules = parseNameRules({
  ...roleCodec.initial,
  allow_any_name: true,
  allow_wildcard_certificates: true,
  allow_ip_sans: true,
  allowed_uri_sans: ['*'],
  allowed_other_sans: ['*'],
  cn_validations: ['disabled'],
});

export interface CaNames {
  readonly subject: Buffer;
  readonly names: ValidatedNames;
}

export function buildCaSubjectAndSans(values: CaSubjectParams): CaNames {
  const names = checkNames(parseRequestedNames(values), anyNameRules);
  const subject = buildSubjectName(encodeOrganisationAttributes(values), {
    commonName: names.commonName,
    serialNumber: values.serial_number === '' ? undefined : values.serial_number,
    userIds: [],
  });
  return { subject: encode(subject), names };
}

/** Builds a CA certificate's extensions, except those that refer to its issuer. */
export function buildCaExtensions(
  values: CaConstraintParams,
  keyId: Uint8Array,
  { subject, names: { alternatives } }: CaNames,
): readonly Der[] {
  const purposes = buildExtendedKeyUsage({ ...noFlags, ...values });
  const constraints = buildNameConstraints(values);
  return [
    buildCaKeyUsage(values.key_usage),
    ...(purposes === undefined ? [] : [purposes]),
    buildCaBasicConstraints(values.max_path_length < 0 ? undefined : values.max_path_length),
    buildSubjectKeyIdentifier(keyId),
    ...(countAlternativeNames(alternatives) === 0
      ? []
      : [buildSubjectAltName(alternatives, { isSubjectEmpty: isEmptyName(subject) })]),
    ...(constraints === undefined ? [] : [constraints]),
  ];
}
const noFlags = { server_flag: false, client_flag: false, code_signing_flag: false, email_protection_flag: false };

/** Rejects an invalid or duplicate issuer name. */
export function requireUnusedIssuerName(state: ReadableState, name: string): void {
  if (name === '') return;
  checkResourceName('issuer_name', name);
  if (name === 'default')
    throw new LockstepError('invalid-input', 'issuer_name must not be "default", which is reserved');
  if (state.get(issuerNameIndexKey(name)) !== undefined)
    throw new LockstepError('invalid-input', `issuer name already in use: issuer_name "${name}" is in use`);
}

/** Builds a reply, omitting `warnings` if there are none. */
export function buildReplyWithWarnings(data: JsonObject, warnings: readonly string[]): Reply {
  return warnings.length === 0 ? { data } : { data, warnings };
}

/** Returns Vault's warning if the mount has no AIA or CRL URLs configured. */
export function getAiaWarnings(call: Pick<Call, 'state'>): readonly string[] {
  if (call.state.get(urlsConfigKey) !== undefined) return [];
  return [
    "This mount hasn't configured any authority information access (AIA) fields; " +
      'this may make it harder for systems to find missing certificates in the chain or to validate revocation ' +
      'status of certificates. Consider updating /config/urls or the newly generated issuer with this information.',
  ];
}
