import type { Call } from '@lockstep/contract/engine';
import { NamespaceId, rootNamespace, type MountId } from '@lockstep/contract/ids';
import { type NamespaceView, rootNamespaceView } from '@lockstep/contract/namespace-view';
import { getNamespaceMounts, type NamespaceMounts, clusterMounts } from '@lockstep/storage/mounts';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import type { Namespace } from '@lockstep/engine-system/namespaces/facts.generated';
import type { ApiRequest } from './api-request.ts';

/** The namespace in which a request or job runs. A scope is plain data and holds no resources. */
export interface Scope extends NamespaceView {
  readonly mounts: NamespaceMounts;
}

export const rootScope: Scope = createScope(rootNamespaceView);

/** A request whose namespace is resolved. Its `path` is relative to that namespace. */
export interface ScopedRequest extends ApiRequest {
  readonly scope: Scope;
}

/** A request to a node-local route. Without `scope`, it is in the root namespace: the dispatcher has checked that. */
export type MaybeScopedRequest = ApiRequest & { readonly scope?: Scope };

type MountStateReader = { readonly state: (mount: MountId) => ReadableState };

/** Returns the scope of a namespace, even while it is locked or being deleted. Returns undefined once it is removed. */
export function findScope(runtime: MountStateReader, id: NamespaceId): Scope | undefined {
  if (id === rootNamespace) return rootScope;
  const record = readNamespace(runtime.state(clusterMounts.namespace), id);
  return record === undefined ? undefined : getRecordScope(record);
}

/** Like {@link findScope}, but throws `not-found` if the namespace is removed. */
export function readScope(runtime: MountStateReader, id: NamespaceId): Scope {
  const scope = findScope(runtime, id);
  if (scope === undefined)
    throw new LockstepError('not-found', 'namespace not found', { subcode: 'unknown-namespace' });
  return scope;
}

const scopesByRecord = new WeakMap<Namespace, Scope>();

export function getRecordScope(record: Namespace): Scope {
  const cached = scopesByRecord.get(record);
  if (cached !== undefined) return cached;
  const ancestors = record.ancestorIds.map(NamespaceId);
  const scope = createScope({ id: NamespaceId(record.id), path: record.path, ancestors });
  scopesByRecord.set(record, scope);
  return scope;
}

/** Reports whether a namespace exists and its deletion has not started. */
export function isNamespaceLive(runtime: MountStateReader, id: NamespaceId): boolean {
  if (id === rootNamespace) return true;
  const record = readNamespace(runtime.state(clusterMounts.namespace), id);
  return record !== undefined && record.deletion === undefined;
}

export interface LockExemptions {
  readonly ignoresOwnLock?: boolean;
  readonly ignoresLocksBelow?: NamespaceId;
}

/**
 * Checks that a namespace serves requests.
 *
 * @param ignoresOwnLock - True for a request that unlocks the namespace. The locks of its ancestors still apply.
 * @param ignoresLocksBelow - A namespace whose descendants may be locked.
 * @throws {LockstepError} `not-found` if it is being deleted, or `namespace-locked` if it or an ancestor is locked.
 */
export function requireAvailableScope(
  runtime: MountStateReader,
  scope: NamespaceView,
  { ignoresOwnLock = false, ignoresLocksBelow }: LockExemptions = {},
): void {
  if (scope.id === rootNamespace) return;
  const state = runtime.state(clusterMounts.namespace);
  for (const id of [...scope.ancestors.slice(1), scope.id]) {
    const record = readNamespace(state, id);
    if (record === undefined || record.deletion !== undefined)
      throw new LockstepError('not-found', 'namespace not found', {
        subcode: 'unknown-namespace',
        hint: `"${scope.path}" is being deleted`,
      });
    const isExempt =
      (ignoresOwnLock && id === scope.id) || record.ancestorIds.some((ancestor) => ancestor === ignoresLocksBelow);
    if (record.lock !== undefined && !isExempt)
      throw new LockstepError(
        'namespace-locked',
        `API access to this namespace has been locked by an administrator - "${record.path}" must be unlocked to gain access.`,
      );
  }
}

/**
 * Returns the state that holds a namespace's mount table, for looking up a mount without depending on the whole table.
 */
export function getRoutingState(runtime: MountStateReader, { system }: Pick<NamespaceMounts, 'system'>): ReadableState {
  return ignoreConflicts(
    runtime.state(system),
    'the table is one key, so a change of any mount would rerun every request',
  );
}

/** Returns OpenBao's error for a cluster-wide route that is requested in another namespace than root. */
export function createRootOnlyError(): LockstepError {
  return new LockstepError('invalid-input', 'operation only available in root namespace');
}

/** Returns the scope in which a handler runs. */
export function getCallScope({ namespace }: Pick<Call, 'namespace'>): Scope {
  return namespace.id === rootNamespace ? rootScope : createScope(namespace);
}

/** Reports whether `scope` is the namespace `ancestor` or one of its descendants. */
export function isWithin(scope: NamespaceView, ancestor: NamespaceId): boolean {
  return scope.id === ancestor || scope.ancestors.includes(ancestor);
}

/**
 * Returns the top-level namespace that contains `scope`, or the root namespace itself. Shared capacity is divided at
 * that level, so that a tenant cannot get more of it by creating child namespaces or tokens.
 */
export function getTenantId({ id, ancestors }: NamespaceView): NamespaceId {
  return ancestors[1] ?? id;
}

/**
 * Returns the key under which a client takes turns. A tenant can create any number of tokens, so they share one key.
 */
export function getTurnKey(scope: NamespaceView, tokenId = ''): string {
  return scope.id === rootNamespace ? tokenId : getTenantId(scope);
}

/** Like {@link getTenantId}, for a namespace that may have been removed. */
export function findTenantId(runtime: MountStateReader, id: NamespaceId): NamespaceId {
  const scope = findScope(runtime, id);
  return scope === undefined ? id : getTenantId(scope);
}

function createScope({ id, path, ancestors }: NamespaceView): Scope {
  return { id, path, ancestors, mounts: getNamespaceMounts(id) };
}

/** The quota `max_requests_per_second` of a namespace. */
export interface NamespaceRate {
  readonly id: NamespaceId;
  readonly path: string;
  readonly rate: number;
}

/** Returns the rate quotas of a namespace and its ancestors, innermost first. */
export function listRateQuotas(runtime: MountStateReader, scope: Scope): readonly NamespaceRate[] {
  return listEnclosingTenants(scope).flatMap((id) => {
    const { path = '', quota } = readNamespace(runtime.state(clusterMounts.namespace), id) ?? {};
    const rate = quota?.requestsPerSecond ?? 0;
    return rate === 0 ? [] : [{ id, path, rate }];
  });
}

/** Returns the namespace and its ancestors without root, innermost first. */
export function listEnclosingTenants({ id, ancestors }: Scope): readonly NamespaceId[] {
  return id === rootNamespace ? [] : [id, ...ancestors.slice(1).toReversed()];
}
