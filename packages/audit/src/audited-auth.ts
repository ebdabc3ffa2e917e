import type { AuthReply, Caller } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { AuditHasher } from './audit-hasher.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import type { AuditLineFormat } from './line-format.ts';

/** Identity of an authenticated caller, from the token lookup. The node's own requests have only the required fields. */
export interface AuditedCaller extends Pick<Caller, 'accessor' | 'displayName' | 'policies'> {
  /** Policies of the token's entity and groups. `policies` has only the token's own. */
  readonly identityPolicies?: readonly string[] | undefined;
  readonly metadata?: AuthReply['metadata'];
  readonly tokenType?: AuthReply['tokenType'];
  /** Identity entity of the token. Empty if it has none. */
  readonly entityId?: string | undefined;
  /** The token's TTL when it was issued, or 0 if it does not expire. */
  readonly ttlSeconds?: number;
  readonly createdMs?: number;
  readonly login?: LoginRoleAndUser | undefined;
}

/**
 * Formats the `auth` object of a caller. As in Vault, it omits empty fields.
 *
 * @param given - The HMAC of the token, and the result of the policy check if there was one.
 */
export function formatCallerAuth(
  fingerprints: AuditHasher,
  caller: AuditedCaller,
  form: AuditLineFormat,
  given: { readonly token: string | undefined; readonly isAllowed?: boolean | undefined },
): JsonObject & { readonly accessor: string | undefined } {
  const { policies, identityPolicies = [], metadata = {}, createdMs = 0 } = caller;
  const hasIdentityPolicies = identityPolicies.length > 0;
  return {
    client_token: given.token,
    accessor: formatAccessor(fingerprints, caller.accessor, form),
    display_name: caller.displayName || undefined,
    policies: hasIdentityPolicies ? [...new Set([...policies, ...identityPolicies])].sort() : policies,
    token_policies: policies,
    identity_policies: hasIdentityPolicies ? identityPolicies : undefined,
    policy_results: given.isAllowed === undefined ? undefined : { allowed: given.isAllowed },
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
  return {
    ...formatCallerAuth(fingerprints, { ...auth, displayName, policies, ttlSeconds }, form, { token }),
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
