import type { AuthReply, Call } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { IssuedToken } from './facts.generated.ts';
import type { Ttl } from '@lockstep/contract/ttl';
import { isBatch } from './batch-token.ts';
import { metadataOf } from './token-metadata.ts';
import { hasLivingParent, type Token, usesLeft } from './lookup.ts';

export function authReply(
  token: IssuedToken,
  given: { readonly token: string; readonly ttlSeconds: number; readonly isOrphan: boolean },
): AuthReply {
  return {
    clientToken: given.token,
    accessor: token.accessor,
    policies: token.policies,
    metadata: metadataOf(token),
    leaseDurationSeconds: given.ttlSeconds,
    isRenewable: token.isRenewable,
    isOrphan: given.isOrphan,
    tokenType: isBatch(token) ? 'batch' : 'service',
    numUses: token.numUses,
    entityId: token.entityId,
  };
}

/** Merges identity policies into an auth response, and lists token and identity policies separately. */
export function withIdentity(auth: AuthReply, identityPolicies: readonly string[]): AuthReply {
  if (identityPolicies.length === 0) return auth;
  const policies = [...new Set([...auth.policies, ...identityPolicies])].sort();
  return { ...auth, policies, tokenPolicies: auth.policies, identityPolicies };
}

/** Returns the reply's `warnings` field, or omits it if empty, since clients distinguish null from an empty list. */
export function warningsOf(ttl: Ttl | undefined): { readonly warnings?: readonly string[] } {
  return ttl === undefined || ttl.warnings.length === 0 ? {} : { warnings: ttl.warnings };
}

/** Builds a token lookup response in Vault's format. `presentedToken` is empty for a lookup by accessor. */
export function lookupReply(call: Call, token: Token, shownToken: string): JsonObject {
  const hasEnd = token.expiresMs > 0;
  return {
    accessor: token.accessor,
    creation_time: Math.floor(token.createdMs / 1000),
    creation_ttl: token.ttlSeconds,
    display_name: token.displayName,
    entity_id: token.entityId,
    expire_time: hasEnd ? rfc3339(token.expiresMs) : null,
    explicit_max_ttl: token.explicitMaxTtlSeconds,
    id: shownToken,
    ...(hasEnd ? { issue_time: rfc3339(token.createdMs) } : {}),
    ...(token.renewedMs > 0
      ? { last_renewal: rfc3339(token.renewedMs), last_renewal_time: Math.floor(token.renewedMs / 1000) }
      : {}),
    meta: token.meta.length === 0 ? null : metadataOf(token),
    // A self-lookup consumes one use, so subtract it.
    num_uses: Math.max(0, usesLeft(call.state, token) - (call.caller?.tokenId === token.id ? 1 : 0)),
    orphan: !hasLivingParent(call.state, token),
    path: token.path,
    ...(token.periodSeconds > 0 ? { period: token.periodSeconds } : {}),
    ...(token.boundCidrs.length > 0 ? { bound_cidrs: token.boundCidrs } : {}),
    ...(token.role === '' ? {} : { role: token.role }),
    policies: token.policies,
    renewable: token.isRenewable,
    ttl: hasEnd ? Math.floor((token.expiresMs - call.now) / 1000) : 0,
    type: isBatch(token) ? 'batch' : 'service',
  };
}

function rfc3339(ms: number): string {
  return new Date(ms).toISOString();
}
