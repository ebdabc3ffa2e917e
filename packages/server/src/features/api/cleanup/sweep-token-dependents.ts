import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { childTokensPrefix, revokedTokenCleanupPrefix, dependentNamespacesPrefix } from '@lockstep/auth/token/keys';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { cubbyholePrefix } from '@lockstep/engine-system/cubbyhole/keys';
import { listTokenLeaseIds } from '@lockstep/engine-system/leases/read-leases';
import { clusterMounts, type NamespaceMounts, getNamespaceMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { MountId, rootNamespace, splitMountId } from '@lockstep/contract/ids';
import { namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import type { FactRecord } from '../../../apply/transaction.ts';
import { keysPerExpirySweepMax } from '../../../limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { buildLeaseRevocationFacts, type CleanupBatch } from './sweep-dependents.ts';
import { isNamespaceLive } from '../../../request/scope.ts';
import { type BatchContext, type BatchWriter, fitBatch, tryRecordInBatches } from '../../../background/batches.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';

/**
 * Maximum number of expired or revoked tokens processed per cleanup round. Cleanup deletes their child tokens, leases
 * and cubbyholes.
 */
export const revokedTokensPerCleanupMax = 128;
/**
 * Maximum number of child tokens, leases or cubbyhole entries that cleanup first reads for each revoked token. It is
 * small because a round reads many tokens at once, and discards what does not fit in its batch.
 */
const dependentsPrefetchedPerTokenMax = 16;

type CleanupRuntime = Pick<StateReader, 'state' | 'factVersion'>;

/** A position in the index of tokens that await cleanup. */
export interface TokenCleanupCursor {
  /** Index key of the token at which the scan resumes. */
  readonly key: string;
  /**
   * Version of that index key. It detects the reuse of a custom token id, in which case `afterLeaseId` no longer
   * applies.
   */
  readonly version: number;
  /** The token's leases up to this id are already marked for revocation. */
  readonly afterLeaseId: string;
}

/**
 * A token's dependents: its child tokens, leases and cubbyhole keys. The lists are partial unless `isComplete` is set.
 */
interface Dependents {
  /** The token's id, after `<namespace>.` if the leases and cubbyhole are not those of the root namespace. */
  readonly cleanupId: string;
  readonly mounts: NamespaceMounts;
  /** Other namespaces in which the token has dependents. Each gets its own entry in the index. */
  readonly namespaces: readonly string[];
  readonly childIds: readonly string[];
  readonly leaseIds: readonly string[];
  readonly cubbyholeKeys: readonly string[];
  readonly isComplete: boolean;
}

interface DependentsBatch extends CleanupBatch {
  /** True if the facts add entries to the index of tokens that await cleanup. */
  readonly hasQueuedMore: boolean;
  readonly tokens: readonly Dependents[];
}

type DependentsPage = DependentsBatch & { readonly next: TokenCleanupCursor | undefined };

/**
 * Builds the facts that revoke the children and leases of expired or revoked tokens, and delete their cubbyholes.
 *
 * A token is finished once its leases are marked for revocation. The scheduler removes them later, so a lease that
 * cannot be revoked delays neither the token's other leases nor other tokens.
 *
 * @param cursor - The `next` of the last batch that was applied. Undefined means the start of the index.
 */
export async function sweepTokenChildrenAndLeases(
  runtime: CleanupRuntime,
  cursor: TokenCleanupCursor | undefined,
): Promise<DependentsPage> {
  return await fitBatch(keysPerExpirySweepMax, (limit) => buildPage(runtime, cursor, limit));
}

/**
 * Records a page. The scan skips a token whose cleanup fails, and finds it again in its next pass.
 *
 * @returns The number of keys cleaned up, and the next cursor.
 */
export async function recordDependentsPage(
  runtime: CleanupRuntime & BatchWriter & Pick<Runtime, 'jobFailures'>,
  { tokens, keys, next }: DependentsPage,
  context: BatchContext,
): Promise<Pick<DependentsPage, 'keys' | 'next'>> {
  const errors = await tryRecordInBatches(runtime, tokens, { ...context, build: (part) => buildBatch(runtime, part) });
  for (const token of tokens)
    if (errors.has(token))
      runtime.jobFailures.add('the cleanup after a revoked token', errors.get(token), token.cleanupId);
    else runtime.jobFailures.clear(token.cleanupId);
  const failed = [...errors.keys()];
  const isNextFailed = failed.some(({ cleanupId }) => revokedTokenCleanupPrefix + cleanupId === next?.key);
  return {
    keys: keys - buildBatch(runtime, failed).keys,
    next: isNextFailed ? { key: `${next?.key}\0`, version: 0, afterLeaseId: '' } : next,
  };
}

async function buildPage(
  runtime: CleanupRuntime,
  cursor: TokenCleanupCursor | undefined,
  limit: number,
): Promise<DependentsPage> {
  const state = runtime.state(clusterMounts.token);
  const from = cursor?.key ?? revokedTokenCleanupPrefix;
  const keys = await state.keys({ prefix: revokedTokenCleanupPrefix, from, limit: revokedTokensPerCleanupMax });
  const positions = keys.map((key) => {
    const version = state.version(key);
    return key === cursor?.key && version === cursor.version ? cursor : { key, version, afterLeaseId: '' };
  });
  // Most tokens have few dependents. Read them concurrently, because each read takes several turns of the event loop.
  const probes = await Promise.all(
    positions.map(async (position) => ({
      position,
      probe: await listDependents(runtime, position, dependentsPrefetchedPerTokenMax),
    })),
  );
  const batch: Dependents[] = [];
  let remaining = limit;
  for (const { position, probe } of probes) {
    if (remaining <= 0) return { ...buildBatch(runtime, batch), next: position };
    const found = probe.isComplete ? probe : await listDependents(runtime, position, remaining);
    batch.push(found);
    remaining -= countDependents(found);
    if (!found.isComplete) {
      const afterLeaseId = found.leaseIds.at(-1) ?? position.afterLeaseId;
      return { ...buildBatch(runtime, batch), next: { ...position, afterLeaseId } };
    }
  }
  const isLastPage = keys.length < revokedTokensPerCleanupMax;
  return { ...buildBatch(runtime, batch), next: isLastPage ? undefined : positions.at(-1) };
}

/** Lists up to `limit` dependents of each kind. */
async function listDependents(
  runtime: CleanupRuntime,
  { key, afterLeaseId }: TokenCleanupCursor,
  limit: number,
): Promise<Dependents> {
  const state = runtime.state(clusterMounts.token);
  const cleanupId = key.slice(revokedTokenCleanupPrefix.length);
  const { namespace, localId: tokenId } = splitMountId(cleanupId);
  const mounts = getNamespaceMounts(namespace);
  const none = { cleanupId, mounts, namespaces: [], childIds: [], leaseIds: [], cubbyholeKeys: [], isComplete: true };
  // The deletion of a namespace revokes all its leases and deletes all its keys.
  if (!isNamespaceLive(runtime, namespace)) return none;
  const listIndex = async (prefix: string): Promise<readonly string[]> =>
    (await state.keys({ prefix, limit })).map((entry) => entry.slice(prefix.length));
  const isRoot = namespace === rootNamespace;
  const keepsChildren = !isRoot || (state.get(key)?.length ?? 0) > 0;
  const hasNamespaces = runtime.state(clusterMounts.namespace).get(namespaceCountKey) !== undefined;
  const found = {
    namespaces: isRoot && hasNamespaces ? await listIndex(dependentNamespacesPrefix(tokenId)) : [],
    childIds: keepsChildren ? [] : await listIndex(childTokensPrefix(tokenId)),
    leaseIds: await listTokenLeaseIds(runtime.state(mounts.lease), { tokenId, after: afterLeaseId, limit }),
    cubbyholeKeys: await runtime.state(mounts.cubbyhole).keys({ prefix: cubbyholePrefix(tokenId), limit }),
  };
  return { ...none, ...found, isComplete: Object.values(found).every(({ length }) => length < limit) };
}

function countDependents({ namespaces, childIds, leaseIds, cubbyholeKeys }: Dependents): number {
  return namespaces.length + childIds.length + leaseIds.length + cubbyholeKeys.length;
}

function buildBatch(runtime: CleanupRuntime, batch: readonly Dependents[]): DependentsBatch {
  const { factVersion } = runtime;
  const finished = batch.filter(({ isComplete }) => isComplete).map(({ cleanupId }) => cleanupId);
  const tokens = [
    ...batch
      .flatMap(({ childIds }) => childIds)
      .map((id) => tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false })),
    ...batch
      .filter(({ namespaces }) => namespaces.length > 0)
      .map(({ cleanupId: id, namespaces }) => tokenFacts.encode({ type: 'dependentsQueued', id, namespaces })),
    // Record this even without a finished token. A failback relies on it to tell a cleanup from a client's revocation.
    ...(batch.length === 0 ? [] : [tokenFacts.encode({ type: 'dependentsCleanedUp', ids: finished })]),
  ];
  const data = [...Map.groupBy(batch, ({ mounts }) => mounts.lease)].flatMap(([mount, group]) => [
    ...buildLeaseRevocationFacts(
      runtime,
      mount,
      group.flatMap(({ leaseIds }) => leaseIds),
    ),
    ...buildCubbyholeClearFacts(
      runtime,
      getSiblingMounts(mount).cubbyhole,
      group.flatMap(({ cubbyholeKeys }) => cubbyholeKeys),
    ),
  ]);
  return {
    facts: [...tokens.map((fact) => ({ mount: clusterMounts.token, factVersion, fact })), ...data],
    keys: batch.reduce((sum, found) => sum + countDependents(found), finished.length),
    tokens: batch,
    hasQueuedMore: batch.some(({ namespaces }) => namespaces.length > 0),
  };
}

function buildCubbyholeClearFacts(
  runtime: CleanupRuntime,
  mount: MountId,
  keys: readonly string[],
): readonly FactRecord[] {
  if (keys.length === 0) return [];
  const fact = cubbyholeFacts.encode({ type: 'cubbyholesCleared', keys });
  return [{ mount, factVersion: runtime.factVersion, fact }];
}
