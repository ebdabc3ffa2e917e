import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { describeExceededQuota, readUsage } from '@lockstep/engine-system/namespaces/usage';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from '../../apply/transaction.ts';
import type { ApiRequest } from '../api-request.ts';
import { findValidToken, resolveCurrentPermissions } from '../authorize/authenticate.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { StateReader, TokenVerifier } from '../runtime-interfaces.ts';
import { type Scope, isWithin, listEnclosingTenants, listRateQuotas, readScope } from '../scope.ts';

/**
 * Unauthenticated requests to a namespace from all addresses, as a multiple of its rate quota. One address may use the
 * whole quota, because a tenant's clients may share an address, and must still leave room for the logins of others.
 */
const unauthenticatedRateMultiplier = 4;

/** Takes the place of the address in a counter that all addresses share. */
const allAddresses = 'all addresses';

/**
 * Counts a request against the rate of its namespace and of each ancestor. Unauthenticated requests have counters of
 * their own, so that they cannot use up the rate of the namespace's clients.
 * So do an ancestor's revocations, so that a client cannot prevent its own.
 *
 * @param options - `nowMs` is the current cluster time. If it is undefined, the request counts as unauthenticated.
 * @throws {LockstepError} `rate-limited` if a rate is exceeded.
 */
export function chargeNamespaceRates(
  runtime: Runtime,
  request: Pick<ApiRequest, 'path' | 'token' | 'remoteAddress'>,
  scope: Scope,
  { nowMs, isRevocation }: { readonly nowMs: number | undefined; readonly isRevocation: boolean },
): void {
  const { path, remoteAddress } = request;
  let client: { readonly home: NamespaceId | undefined } | undefined;
  // Start with the innermost namespace, so that the requests that it refuses do not use up the rate of its ancestors.
  for (const { id, path: namespacePath, rate } of listRateQuotas(runtime, scope)) {
    const count = (subject: string, perSecond: number, address: string): void => {
      const message = `namespace "${namespacePath}" has reached its quota max_requests_per_second (${rate}) for ${subject}; try again shortly`;
      const name = `${id} ${subject}`;
      const limit = { name, milliRate: perSecond * 1_000, intervalSeconds: 1, blockSeconds: 0, message };
      runtime.rateLimits.count(limit, { path, remoteAddress: address });
    };
    client ??= { home: nowMs === undefined ? undefined : findClientNamespace(runtime, request, scope, nowMs) };
    if (client.home !== undefined) {
      const isEviction = isRevocation && client.home !== id && isWithin(readScope(runtime, id), client.home);
      count(isEviction ? 'revocations by an ancestor' : 'authenticated requests', rate, allAddresses);
    } else {
      // Count the address first, so that its excess does not use up the rate of other addresses.
      count('unauthenticated requests from this address', rate, remoteAddress);
      count('unauthenticated requests', rate * unauthenticatedRateMultiplier, allAddresses);
    }
  }
}

/**
 * Returns the namespace of the request's token, if the token is usable and belongs to `scope`, or to an ancestor and
 * has some access to `scope`. A wrapping token does not qualify, because anyone can obtain one from a public route.
 */
function findClientNamespace(
  runtime: TokenVerifier,
  request: Pick<ApiRequest, 'token' | 'remoteAddress'>,
  scope: Scope,
  nowMs: number,
): NamespaceId | undefined {
  const token = request.token === undefined ? undefined : findValidToken(runtime, request.token, nowMs);
  if (token === undefined || token.policies.includes(responseWrappingPolicyName)) return undefined;
  if (token.boundCidrs.length > 0 && !isAddressInCidrs(token.boundCidrs, request.remoteAddress)) return undefined;
  const acl = resolveCurrentPermissions(runtime, token, scope, nowMs)?.acl;
  const home = getTokenNamespace(token);
  return acl !== undefined && (home === scope.id || acl.grantsBelow('')) ? home : undefined;
}

/** Returns the expectation that a request's transaction exceeds no quota of a namespace. */
export function expectWithinQuotas(
  scope: Pick<Scope, 'id'>,
  { limitsStorage = true, isRefused = false }: { readonly limitsStorage?: boolean; readonly isRefused?: boolean } = {},
): readonly TransactionExpectation[] {
  // A wrong password or passcode must count toward the lockout. Otherwise a full namespace allows unlimited guesses.
  if (scope.id === rootNamespace || isRefused) return [];
  return [{ kind: 'within-quotas', limitsStorage }];
}

/** Throws `rate-limited` unless the namespace has room for a wrapped response. */
export function requireRoomForWrapping(runtime: Pick<StateReader, 'state'>, scope: Scope): void {
  const state = runtime.state(clusterMounts.namespace);
  for (const id of listEnclosingTenants(scope)) {
    const { path = '', quota } = readNamespace(state, id) ?? {};
    if (quota === undefined) continue;
    const usage = readUsage(state, id);
    const full = (['tokens', 'storageBytes'] as const).find((one) => quota[one] > 0 && usage[one] >= quota[one]);
    if (full !== undefined) throw new LockstepError('rate-limited', describeExceededQuota(path, quota, full));
  }
}
