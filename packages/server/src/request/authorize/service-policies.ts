// Limits the tokens of a service to what its owner still grants. See `request/services/review-grant.ts`.
import { getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import type { Capability } from '@lockstep/contract/engine';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import type { NamedPolicy } from '@lockstep/policy/explain';
import { readPolicies } from '@lockstep/policy/read-policy';
import { servicePolicyPrefix } from '@lockstep/service/names';
import type { ApiRequest } from '../api-request.ts';
import type { TokenVerifier } from '../runtime-interfaces.ts';
import { findScope, type Scope } from '../scope.ts';
import { findPlaceLoss, findLostRule, OwnerDenialError, type ServiceGrant } from '../service-grants.ts';

type Source = Pick<TokenVerifier, 'state' | 'acls'>;

export function isServicePolicyName(name: string): boolean {
  return name.startsWith(servicePolicyPrefix);
}

/** Reads policies as they apply to a token. That of a service has only the rules that its owner still grants. */
export function readGrantedPolicies(source: Source, scope: Scope, names: readonly string[]): readonly NamedPolicy[] {
  const stored = readPolicies(source.state(scope.mounts.policy), names);
  if (!names.some(isServicePolicyName)) return stored;
  return stored.map(({ name, policy }) => ({ name, policy: findGrant(source, scope, name)?.policy ?? policy }));
}

/**
 * Refuses the requests of a service's token from a place or an address that its owner no longer allows. Another token
 * with the service's policy, such as that of a person, only loses the policy's rules.
 *
 * @throws {OwnerDenialError}
 */
export function requireGrantedPlace(
  source: Source,
  token: Token,
  { path, remoteAddress }: Pick<ApiRequest, 'path' | 'remoteAddress'>,
): void {
  // The token would work again with the access, so it must be able to end itself.
  if (!token.policies.some(isServicePolicyName) || path === 'auth/token/revoke-self') return;
  const home = findScope(source, getTokenNamespace(token));
  for (const name of token.policies) {
    const grant = home && findGrant(source, home, name);
    if (grant === undefined || !token.links.some(({ principal }) => principal === grant.principal)) continue;
    const reason =
      findPlaceLoss(grant, token.links) ??
      grant.addressLimits.find(({ cidrs }) => !isAddressInCidrs(cidrs, remoteAddress))?.reason;
    if (reason !== undefined) throw new OwnerDenialError(reason);
  }
}

/** Returns why a service's policy no longer allows a request in `scope`, if the owner is the cause. */
export function explainOwnerDenial(
  source: Source,
  token: Pick<Token, 'namespace' | 'policies'>,
  scope: Scope,
  { path, anyOf }: { readonly path: string; readonly anyOf: readonly Capability[] },
): string | undefined {
  if (getTokenNamespace(token) !== scope.id) return undefined;
  return token.policies
    .flatMap((name) => findGrant(source, scope, name) ?? [])
    .map((grant) => findLostRule(grant, path, anyOf)?.reason)
    .find((reason) => reason !== undefined);
}

function findGrant(source: Source, scope: Scope, policy: string): ServiceGrant | undefined {
  if (!isServicePolicyName(policy)) return undefined;
  return source.acls.services.find(source, scope, policy.slice(servicePolicyPrefix.length));
}
