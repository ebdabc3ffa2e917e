// Handlers for `config/acme` and for external account binding (EAB) keys.
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  listField,
  textField,
  type FieldValues,
  refuseNull,
} from '@lockstep/contract/fields';
import { type JsonObject, nullIfEmpty } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { parseIpNetwork } from '@lockstep/x509/general-names';
import { generateUuid } from '@lockstep/contract/uuid';
import { handOverLinks } from '@lockstep/contract/provenance';
import { findIssuer } from '../issuers/load-issuer.ts';
import { formatIsoTime } from '../iso-time.ts';
import { roleKey } from '../keys.ts';
import { getClusterAddress } from '../settings/configure.ts';
import { parseIpRange } from './challenge-addresses.ts';
import { type DirectoryPathParams, buildDirectoryPath } from './directory-path.ts';
import { acmeConfigKey, eabStorageKey, eabStoragePrefix } from './keys.ts';
import { acmeMaxTtlSecondsDefault } from './limits.ts';
import { acmeBindingCodec, type AcmeConfig, acmeConfigCodec, type PkiFact } from '../facts.generated.ts';

/** Maximum unused external account bindings per mount. */
const externalAccountBindingsMax = 10_000;

export type AcmeConfigParams = FieldValues<typeof acmeConfigFields>;
const defaultConfig: AcmeConfig = {
  ...acmeConfigCodec.initial,
  allowedIssuers: ['*'],
  allowedRoles: ['*'],
  defaultPolicy: 'sign-verbatim',
  eabPolicy: 'not-required',
};

export const acmeConfigFields = {
  enabled: booleanField({ description: 'enable ACME; requires path in config/cluster' }),
  allowed_issuers: listField({
    description: 'issuers allowed for ACME; * for all',
    creationDefault: { value: defaultConfig.allowedIssuers },
  }),
  allowed_roles: listField({
    description: 'roles allowed for ACME; * for all',
    creationDefault: { value: defaultConfig.allowedRoles },
  }),
  allow_role_ext_key_usage: booleanField({
    description: "use the role's extended key usages instead of ServerAuth only",
  }),
  default_directory_policy: textField({
    max: 160,
    description: 'policy for directories without a role: sign-verbatim (any validated name), forbid, or role:<name>',
    creationDefault: { value: defaultConfig.defaultPolicy },
  }),
  dns_resolver: textField({ max: 300, description: 'host:port of the DNS server used to validate challenges' }),
  eab_policy: textField({
    refusesEmpty: true,
    oneOf: ['not-required', 'new-account-required', 'always-required'],
    description:
      'whether an external account binding is optional, required for new accounts, or required for all accounts',
    creationDefault: { value: defaultConfig.eabPolicy },
  }),
  challenge_networks: refuseNull(
    listField({
      ifAllBlank: 'refuse',
      description:
        'networks that challenge validation may connect to; empty allows all but loopback and link-local addresses',
    }),
  ),
  challenge_permitted_ip_ranges: listField({
    ifAllBlank: 'refuse',
    description:
      "Vault's form of challenge_networks, which also takes single addresses; if both are set, both must allow an address",
  }),
  challenge_excluded_ip_ranges: listField({
    description: 'addresses or networks that challenge validation never connects to',
  }),
  max_ttl: durationField({
    description: "maximum lifetime of a certificate; the role's and the mount's maximum also apply",
    creationDefault: { value: acmeMaxTtlSecondsDefault },
  }),
};

export function getAcmeConfig(state: Pick<ReadableState, 'get'>): AcmeConfig {
  const stored = state.get(acmeConfigKey);
  return stored === undefined ? defaultConfig : acmeConfigCodec.decode(stored);
}

export const getAcmeMaxTtlSeconds = (config: AcmeConfig): number => config.ttlSecondsMax || acmeMaxTtlSecondsDefault;

export const allowListHasWildcard = (allowed: readonly string[]): boolean => allowed.includes('*');
export const allowsRole = ({ allowedRoles }: AcmeConfig, role: string): boolean =>
  allowListHasWildcard(allowedRoles) || allowedRoles.includes(role);

export function readAcmeConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: formatConfig(getAcmeConfig(call.state)) } };
}

function formatConfig(config: AcmeConfig): JsonObject {
  return {
    enabled: config.isEnabled,
    allowed_issuers: config.allowedIssuers,
    allowed_roles: config.allowedRoles,
    allow_role_ext_key_usage: config.allowsRoleExtKeyUsage,
    default_directory_policy: config.defaultPolicy,
    dns_resolver: config.dnsResolver,
    eab_policy: config.eabPolicy,
    challenge_networks: config.challengeNetworks,
    challenge_permitted_ip_ranges: nullIfEmpty(config.permittedRanges),
    challenge_excluded_ip_ranges: nullIfEmpty(config.excludedRanges),
    max_ttl: getAcmeMaxTtlSeconds(config),
  };
}

export function writeAcmeConfig(call: Call, values: AcmeConfigParams): Decision<PkiFact> {
  const before = getAcmeConfig(call.state);
  if (values.max_ttl === 0) throw fieldError('max_ttl', 'must be greater than 0');
  const config: AcmeConfig = {
    isEnabled: values.enabled ?? before.isEnabled,
    allowedIssuers: values.allowed_issuers ?? before.allowedIssuers,
    allowedRoles: values.allowed_roles ?? before.allowedRoles,
    allowsRoleExtKeyUsage: values.allow_role_ext_key_usage ?? before.allowsRoleExtKeyUsage,
    defaultPolicy: values.default_directory_policy ?? before.defaultPolicy,
    dnsResolver: values.dns_resolver ?? before.dnsResolver,
    eabPolicy: values.eab_policy ?? before.eabPolicy,
    challengeNetworks: values.challenge_networks ?? before.challengeNetworks,
    nonceKey: before.nonceKey.length === 0 ? call.random(32) : before.nonceKey,
    ttlSecondsMax: values.max_ttl === acmeMaxTtlSecondsDefault ? 0 : (values.max_ttl ?? before.ttlSecondsMax),
    permittedRanges: values.challenge_permitted_ip_ranges ?? before.permittedRanges,
    excludedRanges: values.challenge_excluded_ip_ranges ?? before.excludedRanges,
  };
  checkIpRanges('challenge_permitted_ip_ranges', config.permittedRanges);
  checkIpRanges('challenge_excluded_ip_ranges', config.excludedRanges);
  checkConfig(call, config);
  return { facts: [{ type: 'acmeConfigured', config }], reply: { data: formatConfig(config) } };
}

function checkConfig(call: Call, config: AcmeConfig): void {
  const { defaultPolicy: policy } = config;
  if (config.isEnabled && getClusterAddress(call).path === '')
    throw new LockstepError(
      'invalid-input',
      "ACME feature requires local cluster 'path' field configuration to be set: see config/cluster",
      { subcode: 'missing-cluster-path' },
    );
  for (const [field, allowed] of [
    ['allowed_roles', config.allowedRoles],
    ['allowed_issuers', config.allowedIssuers],
  ] as const) {
    if (allowed.length === 0) throw fieldError(field, 'must take a non-zero length value: "*" allows all of them');
    if (allowed.length > 1 && allowListHasWildcard(allowed)) throw fieldError(field, 'must not combine "*" with names');
  }
  for (const role of config.allowedRoles) if (role !== '*') requireRoleNamed(call, 'allowed_roles', role);
  for (const issuer of config.allowedIssuers) {
    if (issuer !== '*' && findIssuer(call.state, issuer) === undefined)
      throw fieldError('allowed_issuers', `contains "${issuer}", which is not an issuer`);
  }
  if (policy.startsWith('role:')) requireRoleNamed(call, 'default_directory_policy', policy.slice('role:'.length));
  else if (policy !== 'sign-verbatim' && policy !== 'forbid')
    throw fieldError('default_directory_policy', 'must be sign-verbatim, forbid or role:<name>');
  if (policy.startsWith('role:') && !allowsRole(config, policy.slice('role:'.length)))
    throw fieldError('default_directory_policy', 'names a role that is not in allowed_roles');
  if (config.dnsResolver !== '' && !/^(\[[0-9a-f:]+\]|[^\s:/]+):\d{1,5}$/i.test(config.dnsResolver))
    throw fieldError('dns_resolver', 'must be an address with its port, such as 10.0.0.2:53');
  for (const network of config.challengeNetworks) {
    if (parseIpNetwork(network) === undefined)
      throw fieldError('challenge_networks', `contains "${network}", which is not a network such as 10.0.0.0/8`);
  }
}

function checkIpRanges(field: string, ranges: readonly string[]): void {
  const invalid = ranges.find((range) => parseIpRange(range) === undefined);
  if (invalid !== undefined) throw fieldError(field, `contains "${invalid}", which is not an IP address or a network`);
}

function requireRoleNamed(call: Call, field: string, role: string): void {
  if (call.state.get(roleKey(role)) === undefined) throw fieldError(field, `contains "${role}", which is not a role`);
}

/** Creates an external account binding key, valid for one account in this directory. The key is returned only once. */
export async function createEabKey(call: Call, values: DirectoryPathParams): Promise<Decision<PkiFact>> {
  const existing = await call.state.keys({ prefix: eabStoragePrefix, limit: externalAccountBindingsMax });
  if (existing.length >= externalAccountBindingsMax)
    throw new LockstepError(
      'invalid-input',
      `a mount can have at most ${externalAccountBindingsMax} unused external account bindings`,
    );
  const id = generateUuid(call.random);
  const key = call.random(32);
  const directory = buildDirectoryPath(values);
  return {
    isSecret: true,
    facts: [
      { type: 'acmeBindingCreated', id, binding: { key, createdMs: call.now, directory, links: handOverLinks(call) } },
    ],
    reply: {
      data: {
        id,
        key: key.toString('base64url'),
        key_type: 'hs',
        acme_directory: `${directory}/directory`,
        created_on: formatIsoTime(call.now),
      },
    },
  };
}

export async function listEabKeys(call: Call): Promise<Decision<PkiFact>> {
  const keys = await call.state.keys({ prefix: eabStoragePrefix, limit: externalAccountBindingsMax });
  const found = keys.flatMap((key): readonly (readonly [string, JsonObject])[] => {
    const stored = call.state.get(key);
    if (stored === undefined) return [];
    const { createdMs, directory } = acmeBindingCodec.decode(stored);
    const info = { key_type: 'hs', acme_directory: `${directory}/directory`, created_on: formatIsoTime(createdMs) };
    return [[key.slice(eabStoragePrefix.length), info]];
  });
  if (found.length === 0) throw new LockstepError('not-found', '');
  return { reply: { data: { keys: found.map(([id]) => id), key_info: Object.fromEntries(found) } } };
}

export function deleteEabKey(call: Call, { key_id: id }: { readonly key_id: string }): Decision<PkiFact> {
  const isThere = call.state.get(eabStorageKey(id)) !== undefined;
  return { facts: isThere ? [{ type: 'acmeBindingDeleted', id }] : [], reply: {} };
}
