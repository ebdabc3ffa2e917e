import type { AuthReply, Caller } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { AuditHasher } from './audit-hasher.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import type { AuditLineFormat } from './line-format.ts';

/**
 * Identity of an authenticated caller, from the token lookup. The node's own requests have only the required fields.
 */
export interface AuditedCaller extends Pick<Caller, 'accessor' | 'displayName' | 'policies'> {
  readonly metadata?: AuthReply['metadata'];
  readonly tokenType?: AuthReply['tokenType'];
  /** Identity entity of the token. Empty if it has none. */
  readonly entityId?: string | undefined;
  /** The token's TTL when it was issued, or 0 if it does not expire. */
  readonly ttlSeconds?: number;
  readonly createdMs?: number;
  readonly login?: LoginRoleAndUser | undefined;
  readonly workload?: AuditedWorkload | undefined;
}

/** A client that logged in with an SVID. */
export interface AuditedWorkload {
  readonly spiffeId: string;
  /** Name of the entity that minted the SVID, or its ID if it is deleted. Absent if the minter is unknown. */
  readonly host?: string;
}

/**
 * The parts of a caller's `auth` object that differ between requests. `token` and `accessor` are in their logged form.
 */
interface RequestAuth {
  readonly token: string | undefined;
  readonly accessor: string | undefined;
  readonly isAllowed?: boolean | undefined;
  /** Policies of the token's entity and groups. */
  readonly identityPolicies?: readonly string[] | undefined;
}

/**
 * The last `auth` object of each caller. A token's requests pass the same caller, and usually the same `RequestAuth`.
 */
const formattedByCaller = new WeakMap<AuditedCaller, { readonly given: RequestAuth; readonly json: string }>();

/** Formats the `auth` object of a caller as JSON. As in Vault, it omits empty fields. */
export function formatCallerAuth(fingerprints: AuditHasher, caller: AuditedCaller, given: RequestAuth): string {
  const last = formattedByCaller.get(caller);
  if (last !== undefined && isSameAuth(last.given, given)) return last.json;
  const fields = { ...formatRequestFields(caller.policies, given), ...formatTokenFields(fingerprints, caller) };
  const json = JSON.stringify(fields);
  formattedByCaller.set(caller, { given, json });
  return json;
}

function isSameAuth(one: RequestAuth, other: RequestAuth): boolean {
  const policies = one.identityPolicies ?? [];
  const otherPolicies = other.identityPolicies ?? [];
  return (
    one.token === other.token &&
    one.accessor === other.accessor &&
    one.isAllowed === other.isAllowed &&
    policies.length === otherPolicies.length &&
    policies.every((name, at) => name === otherPolicies[at])
  );
}

function formatRequestFields(
  policies: readonly string[],
  { token, accessor, isAllowed, identityPolicies = [] }: RequestAuth,
): JsonObject {
  const hasIdentityPolicies = identityPolicies.length > 0;
  return {
    client_token: token,
    accessor,
    policies: hasIdentityPolicies ? [...new Set([...policies, ...identityPolicies])].sort() : policies,
    identity_policies: hasIdentityPolicies ? identityPolicies : undefined,
    policy_results: isAllowed === undefined ? undefined : { allowed: isAllowed },
  };
}

function formatTokenFields(fingerprints: AuditHasher, caller: AuditedCaller): JsonObject {
  const { metadata = {}, createdMs = 0 } = caller;
  return {
    display_name: caller.displayName || undefined,
    token_policies: caller.policies,
    metadata: formatMetadata(fingerprints, metadata),
    entity_id: caller.entityId || undefined,
    token_type: caller.tokenType,
    token_ttl: caller.ttlSeconds || undefined,
    token_issue_time: createdMs === 0 ? undefined : new Date(createdMs).toISOString(),
  };
}

/** Formats the `auth` object of a token that a response issues or renews. */
export function formatIssuedAuth(fingerprints: AuditHasher, auth: AuthReply, form: AuditLineFormat): JsonObject {
  if (auth.mfaRequirement !== undefined) {
    const { requestId, constraints } = auth.mfaRequirement;
    const enforcements = constraints.map(({ name }) => name);
    return {
      token_type: 'default',
      mfa_requirement: { mfa_request_id: fingerprints.hashText(requestId), enforcements },
    };
  }
  const { displayName = '', tokenPolicies: policies = auth.policies, leaseDurationSeconds: ttlSeconds } = auth;
  const token = auth.clientToken === '' ? undefined : fingerprints.hashTextUncached(auth.clientToken);
  const accessor = formatAccessor(fingerprints, auth.accessor, form);
  return {
    ...formatRequestFields(policies, { token, accessor, identityPolicies: auth.identityPolicies }),
    ...formatTokenFields(fingerprints, { ...auth, displayName, policies, ttlSeconds }),
    entity_created: auth.isEntityNew || undefined,
    num_uses: auth.numUses || undefined,
  };
}

/** Returns undefined for the empty accessor of a batch token. */
export function formatAccessor(
  fingerprints: AuditHasher,
  accessor: string,
  { showsAccessors }: AuditLineFormat,
): string | undefined {
  if (accessor === '') return undefined;
  return showsAccessors ? accessor : fingerprints.hashText(accessor);
}

function formatMetadata(fingerprints: AuditHasher, metadata: AuthReply['metadata']): JsonObject | undefined {
  const entries = Object.entries(metadata);
  if (entries.length === 0) return undefined;
  return Object.fromEntries(entries.map(([name, value]) => [name, replaceTokensWithHmacs(fingerprints, value)]));
}
