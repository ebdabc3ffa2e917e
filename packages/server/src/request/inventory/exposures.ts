// Says what a request leaves behind after its token is revoked. A write that no rule matches is listed for review.
import { appRoles } from '@lockstep/auth/approle/find-role';
import { oidcRolePrefix } from '@lockstep/auth/identity/keys';
import { findRole as findOidcRole } from '@lockstep/auth/identity/oidc/role-routes';
import { clientPrefix, providerPrefix } from '@lockstep/auth/identity/provider/keys';
import { findClient, findIdTokenTtlSeconds, readIdTokenExpiryMs } from '@lockstep/auth/identity/provider/records';
import { rolePrefix as appRolePrefix } from '@lockstep/auth/roles/role-name';
import type { RemainingItem } from '@lockstep/contract/containment-reports';
import type { ReadableState } from '@lockstep/contract/state';
import { rolePrefix as awsRolePrefix, staticRolePrefix as awsStaticRolePrefix } from '@lockstep/engine-aws/keys';
import { findSessionSecondsMax } from '@lockstep/engine-aws/sessions';
import { staticRoleStoragePrefix } from '@lockstep/engine-database/keys';
import { metadataPrefix } from '@lockstep/engine-kv/keys';
import { celRolePrefix, rolePrefix as pkiRolePrefix } from '@lockstep/engine-pki/keys';
import { requireRole as requirePkiRole } from '@lockstep/engine-pki/roles/role-profile';
import { rolePrefix as spiffeRolePrefix } from '@lockstep/engine-spiffe/keys';
import { findRole as findSpiffeRole } from '@lockstep/engine-spiffe/roles';
import { rolePrefix as sshRolePrefix } from '@lockstep/engine-ssh/keys';
import { readRole as readSshRole } from '@lockstep/engine-ssh/records';
import { keySettingsPrefix } from '@lockstep/engine-transit/keys';

/** The requests of one engine that return a secret, or a credential that Lockstep cannot revoke. */
export interface Exposure {
  readonly kind: RemainingItem['kind'];
  readonly capability: 'read' | 'update';
  /** Matches a path within the mount, and captures the name of the secret or role. */
  readonly pattern: RegExp;
  /** The storage prefix of these names. */
  readonly prefix: string;
  /** Paths that `pattern` matches, with `%` for the name. They are checked against policies if uses are missing. */
  readonly paths: readonly string[];
  /** Returns the longest lifetime of a role's credentials: 0 for the mount's maximum, or undefined if none is exposed. */
  readonly findTtlSeconds?: (state: ReadableState, name: string, includesStored?: boolean) => number | undefined;
  /** Returns when an entity's last credential expires, if the engine records that. A use does not show later refreshes. */
  readonly findExpiryMs?: (state: ReadableState, name: string, entityId: string) => number;
}

/** Stands for a lifetime without a known bound. It is finite, so that a use can store it. */
export const unknownTtl: number = 2 ** 40;
const pkiVerbs = ['issue', 'sign', 'issue-many', 'sign-many', 'sign-verbatim'];
const exportTypes = ['encryption-key', 'signing-key', 'hmac-key'];

/** The exposures of each kind of engine. The kind of an auth method has the prefix `auth/`. */
// biome-ignore format: a table
export const exposuresByEngine: { readonly [kind: string]: readonly Exposure[] } = {
  kv: [{ kind: 'secret', capability: 'read', pattern: /^data\/(.+)$/s, prefix: metadataPrefix, paths: ['data/%'] }],
  'kv-v1': [{ kind: 'secret', capability: 'read', pattern: /^(.+)$/s, prefix: metadataPrefix, paths: ['%'] }],
  database: [{ kind: 'static-account', capability: 'read', pattern: /^static-creds\/(.+)$/, prefix: staticRoleStoragePrefix, paths: ['static-creds/%'] }],
  aws: [
    { kind: 'static-account', capability: 'read', pattern: /^static-creds\/(.+)$/, prefix: awsStaticRolePrefix, paths: ['static-creds/%'] },
    ...(['read', 'update'] as const).map((capability): Exposure => ({ kind: 'aws-session', capability, pattern: /^(?:creds|sts)\/(.+)$/, prefix: awsRolePrefix, paths: ['creds/%', 'sts/%'], findTtlSeconds: findSessionSecondsMax })),
  ],
  transit: [{ kind: 'key', capability: 'read', pattern: /^(?:backup|export\/(?!public-key|certificate-chain)[^/]+|byok-export\/[^/]+)\/([^/]+)/, prefix: keySettingsPrefix, paths: [...exportTypes.map((type) => `export/${type}/%`), 'backup/%'] }],
  spiffe: [
    { kind: 'x509-svid', capability: 'update', pattern: /^role\/(.+)\/mintx509$/, prefix: spiffeRolePrefix, paths: ['role/%/mintx509'], findTtlSeconds: (state, name) => findSpiffeRole(state, name)?.ttlSeconds ?? 0 },
    { kind: 'jwt-svid', capability: 'update', pattern: /^role\/(.+)\/mintjwt$/, prefix: spiffeRolePrefix, paths: ['role/%/mintjwt'], findTtlSeconds: findJwtSvidTtlSeconds },
  ],
  pki: [
    { kind: 'certificate', capability: 'update', pattern: new RegExp(`^(?:issuer/[^/]+/)?(?:${pkiVerbs.join('|')})/(.+)$`), prefix: pkiRolePrefix, paths: pkiVerbs.flatMap((verb) => [`${verb}/%`, `issuer/default/${verb}/%`]), findTtlSeconds: findCertificateTtlSeconds },
    // The program decides at each request whether the certificate is stored.
    { kind: 'certificate', capability: 'update', pattern: /^cel\/(?:issue|sign)\/(.+)$/, prefix: celRolePrefix, paths: ['cel/issue/%', 'cel/sign/%'], findTtlSeconds: () => unknownTtl },
  ],
  ssh: [{ kind: 'ssh-certificate', capability: 'update', pattern: /^(?:sign|issue)\/(.+)$/, prefix: sshRolePrefix, paths: ['sign/%', 'issue/%'], findTtlSeconds: (state, name) => readSshRole(state, name)?.maxTtlSeconds ?? unknownTtl }],
  'auth/approle': [{ kind: 'secret', capability: 'read', pattern: /^role\/([^/]+)\/role-id$/, prefix: appRolePrefix, paths: ['role/%/role-id'], findTtlSeconds: (state, name) => (appRoles.find(state, name)?.needsSecretId === false ? unknownTtl : undefined) }],
  identity: [
    { kind: 'identity-token', capability: 'read', pattern: /^oidc\/token\/(.+)$/, prefix: oidcRolePrefix, paths: ['oidc/token/%'], findTtlSeconds: (state, name) => findOidcRole({ state }, name)?.ttlSeconds ?? unknownTtl },
    { kind: 'secret', capability: 'read', pattern: /^oidc\/client\/(.+)$/, prefix: clientPrefix, paths: ['oidc/client/%'], findTtlSeconds: (state, name) => (findClient(state, name)?.isPublic === false ? unknownTtl : undefined) },
    ...(['read', 'update'] as const).map((capability): Exposure => ({ kind: 'id-token', capability, pattern: /^oidc\/provider\/([^/]+)\/authorize$/, prefix: providerPrefix, paths: ['oidc/provider/%/authorize'], findTtlSeconds: findIdTokenTtlSeconds, findExpiryMs: readIdTokenExpiryMs })),
  ],
};

/** Returns the longest lifetime of the irrevocable credential that a request has just obtained, or 0 if there is none. */
export function findIssuedTtlSeconds(
  mount: { readonly engine: string; readonly state: ReadableState; readonly maxLeaseTtlSeconds: number },
  path: string,
  capability: string,
): number {
  for (const { pattern, capability: needed, findTtlSeconds } of exposuresByEngine[mount.engine] ?? []) {
    const name = findTtlSeconds !== undefined && needed === capability ? pattern.exec(path)?.[1] : undefined;
    const ttlSeconds = name === undefined ? undefined : findTtlSeconds?.(mount.state, name);
    if (ttlSeconds !== undefined) return ttlSeconds || mount.maxLeaseTtlSeconds;
  }
  return 0;
}

/** The reads outside the mount table that need a review. A path that is not built in was forwarded to a source Vault. */
const reviewedReads = /^(?:sys\/storage\/raft\/snapshot$|(?!(?:sys|auth|cubbyhole)(?:\/|$)))/;

/** The writes that need no review, as `ENGINE:PATH`. They change nothing, or the scan revokes their result. */
const harmlessWrites: readonly RegExp[] = [
  /^:(?:cubbyhole\/|auth\/token\/(?:create|lookup|renew|revoke-self))/,
  /^:sys\/(?:wrapping\/|tools\/|capabilities|console\/session$|(?:leases\/)?(?:renew|lookup)|access\/|containment\/status$|hosts\/self$)/,
  /^identity:(?:lookup\/|oidc\/introspect$)/,
  /^approle:role\/[^/]+\/(?:(?:custom-)?secret-id|[^/]+\/lookup)$/,
  /^pki:(?:(?:issuer\/[^/]+\/)?sign-verbatim|trust-bundle\/report|(?:.*\/)?acme\/new-eab)$/,
  /^spiffe:trust_bundle\/report$/,
  /^ssh:(?:creds\/|lookup$)/,
  /^transit:(?:encrypt|rewrap|verify|hash|random)(?:\/|$)/,
];

/**
 * Reports whether an operator should review a request that is no {@link Exposure}.
 *
 * @param engine - The engine's kind, or empty if `path` is relative to the namespace.
 */
export function needsReview(engine: string, path: string, capability: string): boolean {
  if (capability === 'read') return engine === '' && reviewedReads.test(path);
  if (['list', 'scan', 'subscribe', 'login'].includes(capability)) return false;
  return !harmlessWrites.some((pattern) => pattern.test(`${engine}:${path}`));
}

function findJwtSvidTtlSeconds(state: ReadableState, name: string): number {
  const { jwtTtlSeconds = 0, ttlSeconds = 0 } = findSpiffeRole(state, name) ?? {};
  return jwtTtlSeconds || ttlSeconds;
}

function findCertificateTtlSeconds(state: ReadableState, name: string, includesStored = false): number | undefined {
  if (state.get(pkiRolePrefix + name) === undefined) return unknownTtl;
  const { role } = requirePkiRole(state, name).profile;
  if (!role.no_store && !includesStored) return undefined;
  return role.not_after === '' && ['ttl-limited', 'forbid'].includes(role.not_after_bound) ? role.max_ttl : unknownTtl;
}
