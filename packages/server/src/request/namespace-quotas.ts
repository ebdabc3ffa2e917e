import { LockstepError } from '@lockstep/contract/errors';
import { rootNamespace } from '@lockstep/contract/ids';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { describeExceededQuota, readUsage } from '@lockstep/engine-system/namespaces/usage';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from '../apply/transaction.ts';
import type { Host } from './host.ts';
import type { Scope } from './scope.ts';

/** Counts a request against the rate of its namespace and of each ancestor. Throws `rate-limited` if one is exceeded. */
export function chargeNamespaceRates(host: Pick<Host, 'state' | 'rateLimits'>, scope: Scope, path: string): void {
  // Start with the innermost namespace, so that the requests that it refuses do not use up the rate of its ancestors.
  for (const id of listEnclosingTenants(scope)) {
    const { path: namespacePath, quota } = readNamespace(host.state(clusterMounts.namespace), id) ?? {};
    const rate = quota?.requestsPerSecond ?? 0;
    if (rate === 0) continue;
    const message = `namespace "${namespacePath}" has reached its quota max_requests_per_second (${rate}); try again shortly`;
    const limit = { name: id, milliRate: rate * 1_000, intervalSeconds: 1, blockSeconds: 0, message };
    host.rateLimits.count(limit, { path, remoteAddress: 'all clients' });
  }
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

/**
 * Throws `rate-limited` unless the namespace has room for a wrapped response. Call it before the handler runs, because a
 * later refusal would lose the result of a write.
 */
export function requireRoomForWrapping(host: Pick<Host, 'state'>, scope: Scope): void {
  const state = host.state(clusterMounts.namespace);
  for (const id of listEnclosingTenants(scope)) {
    const { path = '', quota } = readNamespace(state, id) ?? {};
    if (quota === undefined) continue;
    const usage = readUsage(state, id);
    const full = (['tokens', 'storageBytes'] as const).find((one) => quota[one] > 0 && usage[one] >= quota[one]);
    if (full !== undefined) throw new LockstepError('rate-limited', describeExceededQuota(path, quota, full));
  }
}

/** Returns the namespace and its ancestors without root, innermost first. */
function listEnclosingTenants({ id, ancestors }: Scope): readonly string[] {
  return id === rootNamespace ? [] : [id, ...ancestors.slice(1).toReversed()];
}
