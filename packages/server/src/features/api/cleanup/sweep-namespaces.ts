import { NamespaceId } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { namespaceSweepPrefix } from '@lockstep/engine-system/namespaces/keys';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import {
  type ConditionalBatch,
  buildMountCleanupBatches,
  hasMountCleanupWork,
  type SweepCursor,
} from './sweep-mounts.ts';
import type { MountRouter } from '../../../request/runtime-interfaces.ts';
import { buildClosingBatch, buildPurgeBatch, toNamespaceFactRecord } from './delete-namespace.ts';
import { findScope, getRecordScope } from '../../../request/scope.ts';
import { keysPerExpirySweepMax } from '../../../limits.ts';
import { fitBatch } from '../../../background/batches.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';

/** Maximum number of namespaces that one cleanup round visits. Their transactions share log entries. */
const namespacesPerSweepMax = 32;

interface NamespaceSweep {
  readonly cursor: SweepCursor;
  readonly now: number;
  /** Records batches in order, and returns the number of keys that they cleaned up. */
  readonly record: (batches: readonly ConditionalBatch[]) => Promise<number>;
}

/**
 * Takes one cleanup step in each of the next few namespaces that are marked as having work. Other namespaces are not
 * read. Returns the number of keys cleaned up.
 */
export async function sweepNamespaces(
  runtime: MountRouter & Pick<Runtime, 'jobFailures'>,
  sweep: NamespaceSweep,
): Promise<number> {
  const { cursor } = sweep;
  const prefix = namespaceSweepPrefix;
  const range = { prefix, from: cursor.namespaces || prefix, limit: namespacesPerSweepMax };
  const markers = await runtime.state(clusterMounts.namespace).keys(range);
  cursor.namespaces = markers.length < namespacesPerSweepMax ? '' : `${markers.at(-1)}\0`;
  const counts = await Promise.all(
    markers.map(async (key) => {
      const id = NamespaceId(key.slice(prefix.length));
      const job = `the cleanup of the namespace ${findScope(runtime, id)?.path ?? id}`;
      return (await runtime.jobFailures.attempt(job, () => sweepNamespace(runtime, id, sweep))) ?? 0;
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

async function sweepNamespace(runtime: MountRouter, id: NamespaceId, sweep: NamespaceSweep): Promise<number> {
  const mount = clusterMounts.namespace;
  const record = readNamespace(runtime.state(mount), id);
  if (record === undefined) return 0;
  const scope = getRecordScope(record);
  if (record.deletion?.isPurging === true)
    return await sweep.record([
      await fitBatch(keysPerExpirySweepMax, (limit) => buildPurgeBatch(runtime, scope, limit)),
    ]);
  const key = namespaceSweepPrefix + id;
  const markerUnchanged = { kind: 'unchanged', mount, key, version: runtime.state(mount).version(key) } as const;
  const keys = await sweep.record(await buildMountCleanupBatches(runtime, scope, sweep));
  const { deletion } = record;
  if (deletion !== undefined) {
    const batch = await fitBatch(keysPerExpirySweepMax, (limit) => buildClosingBatch(runtime, scope, deletion, limit));
    return keys + (await sweep.record([batch]));
  }
  if (await hasMountCleanupWork(runtime, scope)) return keys;
  const facts = [toNamespaceFactRecord(runtime, { type: 'namespaceSwept', id })];
  return keys + (await sweep.record([{ facts, expects: [markerUnchanged], keys: 1 }]));
}
