import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import type { LockExemption } from '@lockstep/contract/engine';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { Principal } from '../../authenticate.ts';
import type { StateReader } from '../../runtime-interfaces.ts';
import { type Scope, requireAvailableScope } from '../../scope.ts';

/**
 * Checks that a namespace serves a request, given the route's exemption from locks.
 *
 * @returns The caller with the permissions that it has despite the locks.
 * @throws {LockstepError} As {@link requireAvailableScope}.
 */
export function enforceNamespaceLocks(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  principal: Principal | undefined,
  exemption: LockExemption | undefined,
): Principal | undefined {
  if (exemption !== 'revocation' || principal === undefined) {
    requireAvailableScope(runtime, scope, { ignoresOwnLock: exemption === 'unlock' });
    return principal;
  }
  requireAvailableScope(runtime, scope, { ignoresLocksBelow: getTokenNamespace(principal.token) });
  // An intruder may have written the policies and groups of a locked namespace, so they neither allow nor deny.
  const state = runtime.state(clusterMounts.namespace);
  const lockedAt = principal.grants.findIndex((grant) => readNamespace(state, grant.scope.id)?.lock !== undefined);
  if (lockedAt < 0) return principal;
  const grants = principal.grants.slice(0, lockedAt);
  const layers = grants.map((grant) => ({ acl: grant.acl, namespacePath: grant.scope.path }));
  return { ...principal, grants, acl: combineNamespaceAcls(layers, scope.path) };
}
