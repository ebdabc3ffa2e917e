import type { ApiRequest } from '../../request/api-request.ts';
import { chargeRateLimitQuota } from '../../request/quotas/charge-quota.ts';
import type { MaybeScopedRequest } from '../../request/scope.ts';
import { type NodeContext, requireNodeCanServeReads } from '../node-context.ts';
import { getRequestDeadline } from '../../apply/wait.ts';
import { isRootNamespaceHeader, resolveRequestScope } from '../../request/routing/resolve-scope.ts';
import { matchNodeRoute } from './node-routes.ts';

/**
 * Reports whether a request may address a node-local route in another namespace than root. Only the state can tell,
 * because `team/sys/health` may also be a path in the mount `team/`.
 */
export function mayBeNamespacedNodeRequest({ operation, path, namespace }: ApiRequest): boolean {
  if (path.startsWith('sys/')) {
    const match = isRootNamespaceHeader(namespace) ? undefined : matchNodeRoute({ operation, path });
    return match !== undefined && match.route.namespaces !== 'ignored';
  }
  const at = path.indexOf('/sys/');
  return at > 0 && matchNodeRoute({ operation, path: path.slice(at + 1) }) !== undefined;
}

/** Resolves the namespace of such a request. Returns the request itself if it addresses no node-local route. */
export async function resolveNodeRequestScope(node: NodeContext, request: ApiRequest): Promise<MaybeScopedRequest> {
  requireNodeCanServeReads(node);
  await node.runtime.confirmRead(getRequestDeadline(request, performance.now()));
  const scoped = resolveRequestScope(node.runtime, request);
  return matchNodeRoute(scoped) === undefined ? request : scoped;
}

/** Counts a request to a node-local route against the rate limit quotas. Throws `rate-limited` if one is exceeded. */
export async function chargeNodeRequest(node: NodeContext, request: MaybeScopedRequest): Promise<void> {
  // Skip the quotas if the state is unreadable, because routes such as unseal must still work.
  if (node.sealController.isSealed || node.stateCorruption() !== undefined) return;
  // A namespace's quota depends on the token's validity. Other node-local routes must work without a leader.
  const now =
    request.scope === undefined || request.token === undefined
      ? undefined
      : await node.runtime.confirmRead(getRequestDeadline(request, performance.now()));
  chargeRateLimitQuota(node.runtime, request, now);
}
