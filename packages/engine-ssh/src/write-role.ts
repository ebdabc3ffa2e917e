import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  mapField,
  objectField,
  textField,
  type FieldValues,
} from '@lockstep/contract/fields';
import { showOnlyIf } from '@lockstep/contract/form-hints';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { commaSeparatedField } from '@lockstep/contract/canonical';
import { parseCidrList } from './addresses.ts';
import type { KeyLengths, NamedText, Role, SshFact } from './facts.generated.ts';
import { commaSeparatedListLengthMax, roleOrIssuerNameLengthMax } from './limits.ts';
import { splitCommaList } from './comma-list.ts';
import { readZeroAddressRoles } from './records.ts';
import { checkTemplates } from './templates.ts';

type StringMap = { readonly [name: string]: string };

export type RoleRequest = FieldValues<typeof roleFields>;

const sshPort = 22;

export const roleNameField = textField({
  description: 'Name of the role',
  required: true,
  max: roleOrIssuerNameLengthMax,
});
const list = (description: string): FieldSpec<string> =>
  commaSeparatedField(
    textField({ description: `${description}, separated by commas`, default: '', max: commaSeparatedListLengthMax }),
  );
const flag = (description: string): FieldSpec<boolean> => booleanField({ description, default: false });

export const roleFields = {
  role: roleNameField,
  key_type: textField({ description: 'ca for certificates, otp for one-time passwords', default: '' }),
  default_user: commaSeparatedField(
    textField({ description: 'Username to use if the request specifies none', default: '' }),
  ),
  allowed_users: list('Allowed usernames (* for any)'),
  allowed_domains: list('Allowed host domains (* for any)'),
  allowed_critical_options: list(
    'Critical options that a request may set (* for any, empty for any that has no default)',
  ),
  allowed_extensions: list('Extensions that a request may set (* for any)'),
  default_critical_options: mapField({ description: 'Critical options of every certificate', default: {} }),
  default_extensions: mapField({ description: 'Extensions to use if the request sets none', default: {} }),
  allow_user_certificates: flag('Allow user certificates'),
  allow_host_certificates: flag('Allow host certificates'),
  allow_bare_domains: flag('Allow host names that exactly match an allowed domain'),
  allow_subdomains: flag('Allow subdomains of the allowed domains'),
  allow_user_key_ids: flag('Allow requests to set key_id'),
  allow_empty_principals: flag('Allow certificates without principals, which are valid for any user or host'),
  key_id_format: textField({
    description: 'Key ID template; supports {{token_display_name}}, {{role_name}} and {{public_key_hash}}',
    default: '',
  }),
  allowed_user_key_lengths: objectField({
    description: 'Map from key type to the allowed size or sizes in bits',
    default: {},
  }),
  algorithm_signer: textField({
    description: 'Signature algorithm for an RSA CA key; defaults to rsa-sha2-256',
    default: '',
    creationDefault: { value: 'default' },
  }),
  ttl: durationField({ description: "Default certificate TTL; defaults to the mount's default TTL", default: 0 }),
  max_ttl: durationField({ description: "Maximum certificate TTL; defaults to the mount's maximum TTL", default: 0 }),
  not_before_duration: durationField({ description: 'Duration by which certificates are backdated', default: 30 }),
  issuer_ref: textField({
    description: 'Name or ID of the signing issuer',
    default: 'default',
    max: roleOrIssuerNameLengthMax,
  }),
  port: integerField({ description: 'SSH port returned with one-time passwords', default: sshPort, max: 65_535 }),
  cidr_list: list('CIDR blocks for which one-time passwords may be issued'),
  exclude_cidr_list: list('CIDR blocks to exclude from cidr_list'),
  default_user_template: flag('default_user may contain identity templates'),
  allowed_users_template: flag('allowed_users may contain identity templates'),
  allowed_domains_template: flag('allowed_domains may contain identity templates'),
  default_extensions_template: flag('Values of default_extensions may contain identity templates'),
  allow_commas_in_identity_templates: flag('An identity value may be a list of principals'),
  allow_wildcards_in_identity_templates: flag('An identity value may contain wildcards'),
};

const sharedFields = ['role', 'key_type', 'default_user', 'allowed_users'];
const otpFields = ['port', 'cidr_list', 'exclude_cidr_list'];
const caFields = Object.keys(roleFields).filter((name) => ![...sharedFields, ...otpFields].includes(name));

/** As in Vault, a write accepts the fields of the other key type, and a read omits them. */
export const roleFormProperties: { readonly [field: string]: JsonObject } = {
  ...showOnlyIf('key_type', ['otp'], otpFields),
  ...showOnlyIf('key_type', ['ca'], caFields),
};

export const allowedSigningAlgorithms: readonly string[] = ['default', 'ssh-rsa', 'rsa-sha2-256', 'rsa-sha2-512'];

/** Creates or replaces a role. Omitted fields are reset to their defaults. */
export function writeRole(_call: Call, given: RoleRequest): Decision<SshFact> {
  const request = { ...given, key_type: given.key_type.toLowerCase() };
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  if (!/^\w([\w.@-]*\w)?$/.test(request.role))
    refuse('role name may contain letters, digits and "_", and also ".", "@" and "-" except at either end');
  if (request.key_type === '') refuse('missing key type');
  if (request.key_type === 'dynamic') refuse('dynamic key type roles are no longer supported');
  if (request.key_type !== 'ca' && request.key_type !== 'otp') refuse('invalid key type: it must be ca or otp');
  if (request.key_type === 'otp' && request.default_user === '') refuse('missing default user');
  if (request.key_type === 'ca' && !request.allow_user_certificates && !request.allow_host_certificates)
    refuse("Either 'allow_user_certificates' or 'allow_host_certificates' must be set to 'true'");
  const signer = request.algorithm_signer || 'default';
  if (!allowedSigningAlgorithms.includes(signer)) refuse(`unknown algorithm signer "${signer}"`);
  if (request.ttl > 0 && request.max_ttl > 0 && request.ttl > request.max_ttl)
    refuse('"ttl" value must be less than "max_ttl" when both are specified');
  parseCidrList(request.cidr_list, 'cidr_list');
  parseCidrList(request.exclude_cidr_list, 'exclude_cidr_list');
  const role = buildRole(request, signer);
  checkTemplates(role);
  return { facts: [{ type: 'roleWritten', name: request.role, ...role }], reply: {} };
}

/**
 * Deletes a role and removes it from `config/zeroaddress`, so that a later role with the same name does not allow every
 * address.
 */
export function deleteRole(call: Call, { role: name }: { readonly role: string }): Decision<SshFact> {
  const chosen = readZeroAddressRoles(call.state) ?? [];
  const facts: SshFact[] = [{ type: 'roleDeleted', name }];
  if (chosen.includes(name)) facts.push({ type: 'zeroAddressRolesSet', roles: chosen.filter((one) => one !== name) });
  return { facts, reply: {} };
}

function buildRole(request: RoleRequest, algorithmSigner: string): Role {
  return {
    keyType: request.key_type,
    defaultUser: request.default_user,
    allowedUsers: request.allowed_users,
    allowedDomains: request.allowed_domains,
    allowedCriticalOptions: request.allowed_critical_options,
    allowedExtensions: request.allowed_extensions,
    defaultCriticalOptions: toNameValuePairs(request.default_critical_options),
    defaultExtensions: toNameValuePairs(request.default_extensions),
    allowsUserCertificates: request.allow_user_certificates,
    allowsHostCertificates: request.allow_host_certificates,
    allowsBareDomains: request.allow_bare_domains,
    allowsSubdomains: request.allow_subdomains,
    allowsUserKeyIds: request.allow_user_key_ids,
    allowsEmptyPrincipals: request.allow_empty_principals,
    keyIdFormat: request.key_id_format,
    allowedKeyLengths: Object.entries(request.allowed_user_key_lengths).map(([type, bits]) =>
      parseKeyLengths(type, bits),
    ),
    algorithmSigner,
    ttlSeconds: request.ttl,
    maxTtlSeconds: request.max_ttl,
    notBeforeSeconds: request.not_before_duration,
    issuerRef: request.issuer_ref || 'default',
    port: request.port || sshPort,
    cidrList: request.cidr_list,
    excludeCidrList: request.exclude_cidr_list,
    defaultUserTemplate: request.default_user_template,
    allowedUsersTemplate: request.allowed_users_template,
    allowedDomainsTemplate: request.allowed_domains_template,
    defaultExtensionsTemplate: request.default_extensions_template,
    allowsTemplateCommas: request.allow_commas_in_identity_templates,
    allowsTemplateWildcards: request.allow_wildcards_in_identity_templates,
  };
}

function toNameValuePairs(texts: StringMap): readonly NamedText[] {
  return Object.entries(texts).map(([name, value]) => ({ name, value }));
}

const bitsField = integerField({ description: 'Key size in bits', required: true, max: 16_384 });

function parseKeyLengths(type: string, given: Json | undefined): KeyLengths {
  const all: readonly unknown[] = Array.isArray(given)
    ? given
    : typeof given === 'string'
      ? splitCommaList(given)
      : [given];
  return { type, bits: all.map((bits) => bitsField.parse(`allowed_user_key_lengths.${type}`, bits)) };
}

/** Formats a role as Vault returns it. The fields depend on the role's key type. */
export function formatRole(role: Role): JsonObject {
  if (role.keyType === 'otp')
    return {
      allowed_users: role.allowedUsers,
      cidr_list: role.cidrList,
      default_user: role.defaultUser,
      exclude_cidr_list: role.excludeCidrList,
      key_type: role.keyType,
      port: role.port,
    };
  return {
    algorithm_signer: role.algorithmSigner,
    allow_bare_domains: role.allowsBareDomains,
    allow_commas_in_identity_templates: role.allowsTemplateCommas,
    allow_empty_principals: role.allowsEmptyPrincipals,
    allow_host_certificates: role.allowsHostCertificates,
    allow_subdomains: role.allowsSubdomains,
    allow_user_certificates: role.allowsUserCertificates,
    allow_user_key_ids: role.allowsUserKeyIds,
    allow_wildcards_in_identity_templates: role.allowsTemplateWildcards,
    allowed_critical_options: role.allowedCriticalOptions,
    allowed_domains: role.allowedDomains,
    allowed_domains_template: role.allowedDomainsTemplate,
    allowed_extensions: role.allowedExtensions,
    allowed_user_key_lengths: Object.fromEntries(role.allowedKeyLengths.map(({ type, bits }) => [type, bits])),
    allowed_users: role.allowedUsers,
    allowed_users_template: role.allowedUsersTemplate,
    default_critical_options: fromNameValuePairs(role.defaultCriticalOptions),
    default_extensions: fromNameValuePairs(role.defaultExtensions),
    default_extensions_template: role.defaultExtensionsTemplate,
    default_user: role.defaultUser,
    default_user_template: role.defaultUserTemplate,
    issuer_ref: role.issuerRef,
    key_id_format: role.keyIdFormat,
    key_type: role.keyType,
    max_ttl: role.maxTtlSeconds,
    not_before_duration: role.notBeforeSeconds,
    ttl: role.ttlSeconds,
  };
}

export function fromNameValuePairs(pairs: readonly NamedText[]): StringMap {
  return Object.fromEntries(pairs.map(({ name, value }) => [name, value]));
}
