import type { X509Certificate } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldSpec,
  type FieldValues,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { type JsonObject, nullIfEmpty } from '@lockstep/contract/json';
import { updateTokenSettings, parseStoredTokenSettings, tokenSettingFields } from '@lockstep/contract/token-settings';
import { aliasField } from '@lockstep/contract/canonical';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { type RoleReader, createRoleReader } from '../roles/find-role.ts';
import {
  listLegacyFieldNamesInUse,
  legacyTokenFields,
  formatTokenSettingsWithLegacyNames,
  resolveLegacyFields,
} from '../roles/legacy-token-fields.ts';
import { roleNameField } from '../roles/role-name.ts';
import { type CertFact, type TrustedCertificate, trustedCertificateCodec } from './facts.generated.ts';
import { validateExtensionRules, validateOids } from './leaf-extensions.ts';
import { ocspRetriesDefault, ocspServersMax } from './limits.ts';
import { requireNamesForPublicCa } from './public-ca.ts';

/** Maximum length of a role's PEM bundle, enough for a few dozen certificates. */
const certificateLengthMax = 64 * 1024;
/** Maximum entries in each of a role's lists of allowed names. */
const allowedNamesMax = 256;
/** Maximum extensions that a role can require or copy to metadata. */
const extensionsPerRoleMax = 64;

export const certRoles: RoleReader<TrustedCertificate> = createRoleReader(trustedCertificateCodec);

const allowedNamesField = (label: string): FieldSpec<readonly string[] | undefined> =>
  listField({
    ifAllBlank: 'refuse',
    description: `${label} to allow, with * wildcards; an empty list allows all`,
    max: allowedNamesMax,
  });

export const certRoleFields = {
  ...tokenSettingFields,
  ...legacyTokenFields,
  name: roleNameField,
  lease: aliasField('token_ttl', { ...durationField({ description: 'Deprecated alias of token_ttl' }), emptyValue: 0 }),
  certificate: textField({
    display: 'multiline',
    description: 'Trusted CA or leaf certificate, in PEM',
    max: certificateLengthMax,
  }),
  display_name: textField({ description: 'Display name of issued tokens', creationDefault: { sameAs: 'name' } }),
  allowed_names: allowedNamesField('Common names, DNS names and e-mail addresses'),
  allowed_common_names: allowedNamesField('Common names'),
  allowed_dns_sans: allowedNamesField('DNS names'),
  allowed_email_sans: allowedNamesField('E-mail addresses'),
  allowed_uri_sans: allowedNamesField('URIs'),
  allowed_organizations: allowedNamesField('Organizations'),
  allowed_organizational_units: allowedNamesField('Organizational units'),
  required_extensions: listField({
    ifAllBlank: 'refuse',
    description: 'Required certificate extensions, as oid:value or hex:oid:bytes, with * wildcards',
    max: extensionsPerRoleMax,
  }),
  allowed_metadata_extensions: listField({
    description: 'OIDs of the extensions to copy to token metadata',
    max: extensionsPerRoleMax,
  }),
  ocsp_enabled: booleanField({ description: 'Check certificate revocation with OCSP' }),
  ocsp_ca_certificates: textField({
    display: 'multiline',
    description: 'Additional CA certificates trusted to sign OCSP responses, in PEM',
    max: certificateLengthMax,
  }),
  ocsp_servers_override: listField({
    description: 'OCSP responder URLs to use instead of those in the certificate',
    max: ocspServersMax,
  }),
  ocsp_fail_open: booleanField({ description: 'Allow the login if no OCSP responder is available' }),
  ocsp_query_all_servers: booleanField({ description: 'Require a good status from every OCSP responder' }),
  ocsp_max_retries: integerField({
    description: 'Retries of an OCSP request after a connection or server error',
    creationDefault: { value: ocspRetriesDefault },
  }),
  ocsp_this_update_max_age: durationField({
    description: "Maximum age of an OCSP response's thisUpdate; 0 for no limit",
  }),
};

/** Creates a certificate role, or updates the supplied fields of an existing one. */
export function writeCertRole(call: Call, fields: FieldValues<typeof certRoleFields>): Decision<CertFact> {
  const before = certRoles.find(call.state, fields.name);
  const certificate = fields.certificate ?? before?.certificate ?? '';
  if (certificate === '') throw new LockstepError('invalid-input', 'certificate is required');
  if (tryParseCertificates(certificate).length === 0) throw fieldError('certificate', 'must hold certificates in PEM');
  const given = { ...fields, ttl: fields.ttl ?? fields.lease };
  const stored: TrustedCertificate = {
    name: before?.name ?? fields.name,
    certificate,
    displayName: fields.display_name ?? before?.displayName ?? '',
    allowedNames: fields.allowed_names ?? before?.allowedNames ?? [],
    commonNames: fields.allowed_common_names ?? before?.commonNames ?? [],
    dnsSans: fields.allowed_dns_sans ?? before?.dnsSans ?? [],
    emailSans: fields.allowed_email_sans ?? before?.emailSans ?? [],
    uriSans: fields.allowed_uri_sans ?? before?.uriSans ?? [],
    organizations: fields.allowed_organizations ?? before?.organizations ?? [],
    organizationalUnits: fields.allowed_organizational_units ?? before?.organizationalUnits ?? [],
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before?.tokenSettings), resolveLegacyFields(given)),
    legacyFieldNames: listLegacyFieldNamesInUse(before?.legacyFieldNames ?? [], given),
    requiredExtensions: validateExtensionRules(fields.required_extensions ?? before?.requiredExtensions ?? []),
    metadataExtensions: validateOids(
      'allowed_metadata_extensions',
      fields.allowed_metadata_extensions ?? before?.metadataExtensions ?? [],
    ),
    ...resolveOcspOptions(fields, before),
  };
  requireNamesForPublicCa(stored, before);
  return { facts: [{ type: 'certificateTrusted', ...stored }], reply: {} };
}

type OcspOptions = Pick<TrustedCertificate, Extract<keyof TrustedCertificate, `ocsp${string}`>>;

function resolveOcspOptions(fields: FieldValues<typeof certRoleFields>, before: OcspOptions | undefined): OcspOptions {
  const retries = fields.ocsp_max_retries ?? before?.ocspRetriesMax;
  const options = {
    ocspRetriesMax: retries === ocspRetriesDefault ? undefined : retries,
    ocspAgeSecondsMax: fields.ocsp_this_update_max_age ?? before?.ocspAgeSecondsMax ?? 0,
    ocspEnabled: fields.ocsp_enabled ?? before?.ocspEnabled ?? false,
    ocspCaCertificates: fields.ocsp_ca_certificates ?? before?.ocspCaCertificates ?? '',
    ocspServers: fields.ocsp_servers_override ?? before?.ocspServers ?? [],
    ocspFailOpen: fields.ocsp_fail_open ?? before?.ocspFailOpen ?? false,
    ocspQueryAllServers: fields.ocsp_query_all_servers ?? before?.ocspQueryAllServers ?? false,
  };
  if (options.ocspCaCertificates !== '' && tryParseCertificates(options.ocspCaCertificates).length === 0)
    throw fieldError('ocsp_ca_certificates', 'must hold certificates in PEM');
  if (!options.ocspServers.every((url) => /^https?:\/\/[^/]/.test(url)))
    throw fieldError('ocsp_servers_override', 'must be addresses such as http://ocsp.example.com');
  return options;
}

/** Parses a PEM bundle. Returns an empty list if any certificate is malformed. */
export function tryParseCertificates(text: string): readonly X509Certificate[] {
  try {
    return parseUntrustedCertificates(text, 'certificate');
  } catch {
    return [];
  }
}

export function formatCertRole(role: TrustedCertificate): JsonObject {
  return {
    certificate: role.certificate,
    display_name: role.displayName === '' ? role.name : role.displayName,
    allowed_names: nullIfEmpty(role.allowedNames),
    allowed_common_names: nullIfEmpty(role.commonNames),
    allowed_dns_sans: nullIfEmpty(role.dnsSans),
    allowed_email_sans: nullIfEmpty(role.emailSans),
    allowed_uri_sans: nullIfEmpty(role.uriSans),
    allowed_organizations: nullIfEmpty(role.organizations),
    allowed_organizational_units: nullIfEmpty(role.organizationalUnits),
    required_extensions: nullIfEmpty(role.requiredExtensions),
    allowed_metadata_extensions: nullIfEmpty(role.metadataExtensions),
    ocsp_enabled: role.ocspEnabled,
    ocsp_ca_certificates: role.ocspCaCertificates,
    ocsp_servers_override: nullIfEmpty(role.ocspServers),
    ocsp_fail_open: role.ocspFailOpen,
    ocsp_query_all_servers: role.ocspQueryAllServers,
    ocsp_max_retries: role.ocspRetriesMax ?? ocspRetriesDefault,
    ocsp_this_update_max_age: role.ocspAgeSecondsMax,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(role.tokenSettings), role.legacyFieldNames),
  };
}
