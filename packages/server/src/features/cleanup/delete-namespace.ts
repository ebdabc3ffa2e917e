// The steps of a namespace's deletion. Each step is derived from the state alone, so a new leader continues where the
// previous one stopped:
//
// 1. Close the mounts and revoke the tokens. The ordinary unmount then revokes each mount's leases.
// 2. Free the name once the mount table is empty.
// 3. Wait until the mounts' data is deleted. A mount of an external system waits for requests that were in flight.
// 4. Delete the keys of the built-in mounts and the scheduled jobs, and then the record.
import { type TokenFact, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { childRecordCountKey } from '@lockstep/engine-system/namespaces/keys';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { countLeases, listLeaseIds } from '@lockstep/engine-system/leases/read-leases';
import { getJobRunTime, jobRetryStoragePrefix, jobRunTimeStoragePrefix } from '@lockstep/storage/schedule-index';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { namespaceTokenKeysPrefix, tokensWithDependentsPrefix, rolePrefix } from '@lockstep/auth/token/keys';
import { qualifyMountId } from '@lockstep/contract/ids';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { totalLeaseCountKey } from '@lockstep/engine-system/leases/keys';
import {
  type NamespaceDeletion,
  type NamespaceFact,
  namespaceFacts,
} from '@lockstep/engine-system/namespaces/facts.generated';
import { containmentPrefix, itemsPrefix } from '@lockstep/auth/token/containment/records';
import { type ConditionalBatch, hasMountCleanupWork, toHostFactRecord } from './sweep-mounts.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import type { Scope } from '../../request/scope.ts';
import { mountsClosedPerSweepMax } from '../../limits.ts';
import type { FactRecord } from '../../apply/transaction.ts';

/** Builds the next batch of steps 1 to 3. It has no facts while the deletion waits. */
export async function buildClosingBatch(
  runtime: StateReader,
  scope: Scope,
  deletion: NamespaceDeletion,
  limit: number,
): Promise<ConditionalBatch> {
  const { factVersion } = runtime;
  const table = readMountTable(runtime.state(scope.mounts.system));
  const closed = table.mounts
    .slice(0, mountsClosedPerSweepMax)
    .map(({ id }) => systemFacts.encode({ type: 'mountClosed', id }));
  const facts = [
    ...closed.map((fact) => ({ mount: scope.mounts.system, factVersion, fact })),
    ...(await buildTokenStoreFacts(runtime, scope, limit)),
    ...(deletion.isForced ? await buildAbandonedLeaseFacts(runtime, scope, limit) : []),
  ];
  if (facts.length > 0 || table.all.length > 0) return toBatch(facts);
  if (!deletion.isNameFreed)
    return toBatch([toNamespaceFactRecord(runtime, { type: 'namespaceNameFreed', id: scope.id })]);
  // Deleted children go first, because their jobs read the settings of their ancestors.
  const hasChildRecords = runtime.state(clusterMounts.namespace).get(childRecordCountKey(scope.id)) !== undefined;
  if (
    hasChildRecords ||
    (await hasMountCleanupWork(runtime, scope)) ||
    countLeases(runtime.state(scope.mounts.lease)) > 0
  )
    return toBatch([]);
  return {
    ...toBatch([toNamespaceFactRecord(runtime, { type: 'namespacePurgeStarted', id: scope.id })]),
    expects: [{ kind: 'absent', mount: scope.mounts.lease, key: totalLeaseCountKey }],
  };
}

/** Builds the next batch of step 4. No fact can add a key any more, so an empty scan is final. */
export async function buildPurgeBatch(runtime: StateReader, scope: Scope, limit: number): Promise<ConditionalBatch> {
  const others = [
    ...(await buildTokenStoreFacts(runtime, scope, limit)),
    ...(await buildJobCancellationFacts(runtime, scope, limit)),
    ...(await buildContainmentPurgeFacts(runtime, scope, limit)),
  ];
  if (others.length > 0) return toBatch(others);
  for (const mount of Object.values(scope.mounts)) {
    const keys = await runtime.state(mount).keys({ prefix: '', limit });
    if (keys.length > 0)
      return { ...toBatch([toHostFactRecord(runtime, { type: 'keysDropped', mount, keys })]), keys: keys.length };
  }
  return toBatch([toNamespaceFactRecord(runtime, { type: 'namespaceRemoved', id: scope.id })]);
}

export function toNamespaceFactRecord(runtime: StateReader, fact: NamespaceFact): FactRecord {
  return { mount: clusterMounts.namespace, factVersion: runtime.factVersion, fact: namespaceFacts.encode(fact) };
}

/** Builds the facts that remove the namespace's tokens, token roles and index entries from the cluster's token store. */
async function buildTokenStoreFacts(
  runtime: StateReader,
  { id: namespace }: Scope,
  limit: number,
): Promise<readonly FactRecord[]> {
  const mount = clusterMounts.token;
  const state = runtime.state(mount);
  const keys = await state.keys({ prefix: namespaceTokenKeysPrefix(namespace), limit });
  const [roles, holders] = [rolePrefix(namespace), tokensWithDependentsPrefix(namespace)];
  const toFact = (key: string): TokenFact => {
    if (key.startsWith(roles)) return { type: 'roleRemoved', name: key.slice(roles.length), namespace };
    if (key.startsWith(holders))
      return { type: 'dependentsQueued', id: key.slice(holders.length), namespaces: [namespace] };
    return { type: 'tokenRevoked', id: Buffer.from(state.get(key) ?? []).toString(), orphansChildren: false };
  };
  return keys.map((key) => ({ mount, factVersion: runtime.factVersion, fact: tokenFacts.encode(toFact(key)) }));
}

/** Builds the next fact that removes the namespace's containments from the token store. */
async function buildContainmentPurgeFacts(
  runtime: StateReader,
  scope: Scope,
  limit: number,
): Promise<readonly FactRecord[]> {
  const mount = clusterMounts.token;
  const [first] = await runtime.state(mount).keys({ prefix: `${containmentPrefix}${scope.id}/`, limit: 1 });
  if (first === undefined) return [];
  const key = first.slice(containmentPrefix.length);
  const items = await runtime.state(mount).keys({ prefix: itemsPrefix(key), limit });
  const itemIds = items.map((item) => item.slice(itemsPrefix(key).length));
  return [
    { mount, factVersion: runtime.factVersion, fact: tokenFacts.encode({ type: 'containmentPurged', key, itemIds }) },
  ];
}

async function buildAbandonedLeaseFacts(
  runtime: StateReader,
  { mounts }: Scope,
  limit: number,
): Promise<readonly FactRecord[]> {
  const ids = await listLeaseIds(runtime.state(mounts.lease), { prefix: '', limit });
  if (ids.length === 0) return [];
  return [
    { mount: mounts.lease, factVersion: runtime.factVersion, fact: leaseFacts.encode({ type: 'leasesDeleted', ids }) },
  ];
}

/** Builds the facts that remove the namespace's jobs and their retry records from the cluster's schedule. */
async function buildJobCancellationFacts(
  runtime: StateReader,
  scope: Scope,
  limit: number,
): Promise<readonly FactRecord[]> {
  const state = runtime.state(internalMountId);
  const facts: FactRecord[] = [];
  for (const prefix of [jobRunTimeStoragePrefix, jobRetryStoragePrefix]) {
    for (const entry of await state.keys({
      prefix: prefix + qualifyMountId(scope.id, ''),
      limit,
    })) {
      const slash = entry.indexOf('/', prefix.length);
      const job = { mount: entry.slice(prefix.length, slash), key: entry.slice(slash + 1) };
      facts.push(toHostFactRecord(runtime, { type: 'jobCompleted', ...job, atMs: getJobRunTime(state, job) ?? 0 }));
    }
  }
  return facts;
}

function toBatch(facts: readonly FactRecord[]): ConditionalBatch {
  return { facts, expects: [], keys: facts.length };
}
