// A mount has a default ACME directory, and one for each issuer, each role and each pair of issuer and role.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseTime } from '../certificates/validity.ts';
import { findIssuer } from '../issuers/load-issuer.ts';
import { notBeforeBackdateSecondsDefault } from '../limits.ts';
import { type ResolvedRole, requireRole, buildParsedRole } from '../roles/role-profile.ts';
import { getClusterAddress } from '../settings/configure.ts';
import { getAcmeConfig, getAcmeMaxTtlSeconds, allowListHasWildcard, allowsRole } from './acme-config.ts';
import { type DirectoryPathParams, buildDirectoryPath } from './directory-path.ts';
import { AcmeProblem } from './problem.ts';
import { type AcmeConfig, type Role, roleCodec } from '../facts.generated.ts';

export interface AcmeDirectory {
  readonly config: AcmeConfig;
  readonly path: string;
  /** Absolute URL of the directory. */
  readonly url: string;
  readonly issuerRef: string | undefined;
  /** Role that governs the certificates issued through this directory. */
  readonly role: ResolvedRole;
}

/** Resolves the requested ACME directory. Throws if it does not exist or is not allowed. */
export function resolveAcmeDirectory(call: Call, values: DirectoryPathParams): AcmeDirectory {
  const config = getAcmeConfig(call.state);
  const address = getClusterAddress(call).path.replace(/(?<!\/)\/+$/, '');
  if (!config.isEnabled || address === '') throw new LockstepError('not-found', 'ACME is disabled: see config/acme');
  const path = buildDirectoryPath(values);
  const { issuer_ref: issuerRef, role: roleName } = values;
  const role = resolveRole(call, config, roleName);
  if (issuerRef !== undefined || !allowListHasWildcard(config.allowedIssuers))
    checkIssuer(call, config, issuerRef ?? role.profile.role.issuer_ref);
  return {
    config,
    path,
    url: `${address}/${path}`,
    issuerRef,
    role,
  };
}

const malformed = (detail: string): never => {
  throw new AcmeProblem('malformed', `the request message was malformed: ${detail}`);
};

function checkIssuer(call: Call, { allowedIssuers }: AcmeConfig, ref: string): void {
  const found = findIssuer(call.state, ref);
  if (found === undefined) return malformed('issuer does not exist');
  const isAllowed =
    allowListHasWildcard(allowedIssuers) ||
    allowedIssuers.some((each) => findIssuer(call.state, each)?.id === found.id);
  if (!isAllowed) malformed('issuer is not allowed for ACME');
}

function resolveRole(call: Call, config: AcmeConfig, request: string | undefined): ResolvedRole {
  const named = request ?? (config.defaultPolicy.startsWith('role:') ? config.defaultPolicy.slice(5) : undefined);
  if (named === undefined) {
    if (config.defaultPolicy === 'forbid') return malformed('the default directory is not allowed for ACME');
    return { name: '-', profile: buildParsedRole(applyAcmeLimits(verbatimRole, config, call.now)) };
  }
  if (!allowsRole(config, named)) return malformed('role is not allowed for ACME');
  try {
    const found = requireRole(call.state, named);
    if (found.profile.role.no_store) return malformed('role cannot be used for ACME because it sets no_store');
    const { role } = found.profile;
    return {
      ...found,
      profile: buildParsedRole(
        applyAcmeLimits(config.allowsRoleExtKeyUsage ? role : restrictToServerAuth(role), config, call.now),
      ),
    };
  } catch (cause) {
    if (cause instanceof LockstepError) return malformed('role does not exist');
    throw cause;
  }
}

function applyAcmeLimits(role: Role, config: AcmeConfig, nowMs: number): Role {
  const maxSeconds = getAcmeMaxTtlSeconds(config);
  // A role's `not_after` is not subject to its `max_ttl`.
  const endsTooLate = role.not_after !== '' && parseTime('not_after', role.not_after) > nowMs + maxSeconds * 1000;
  return {
    ...role,
    ...(endsTooLate ? { not_after: '', ttl: maxSeconds } : {}),
    generate_lease: false,
    max_ttl: Math.min(role.max_ttl || maxSeconds, maxSeconds),
  };
}

/** Restricts a role to TLS server certificates, because an ACME challenge proves only control of a server's name. */
const restrictToServerAuth = (role: Role): Role => ({
  ...role,
  server_flag: true,
  client_flag: false,
  code_signing_flag: false,
  email_protection_flag: false,
  ext_key_usage: [],
  ext_key_usage_oids: [],
});

const verbatimRole: Role = restrictToServerAuth({
  ...roleCodec.initial,
  issuer_ref: 'default',
  allow_any_name: true,
  allow_wildcard_certificates: true,
  allow_ip_sans: true,
  key_type: 'any',
  key_usage: ['DigitalSignature', 'KeyAgreement', 'KeyEncipherment'],
  cn_validations: ['hostname'],
  not_before_duration: notBeforeBackdateSecondsDefault,
  not_after_bound: 'ttl-limited',
});

export function formatAcmeDirectory({ url, config }: AcmeDirectory): object {
  return {
    newNonce: `${url}/new-nonce`,
    newAccount: `${url}/new-account`,
    newOrder: `${url}/new-order`,
    revokeCert: `${url}/revoke-cert`,
    keyChange: `${url}/key-change`,
    renewalInfo: `${url}/renewal-info`,
    meta: { externalAccountRequired: config.eabPolicy !== 'not-required' },
  };
}
