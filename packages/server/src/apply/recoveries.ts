import type { Json } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { recoveryHistoryStorageKey } from '@lockstep/engine-system/keys';
import { recoveriesCodec, type Recovery } from '@lockstep/contract/log.generated';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { LogEntryWriteBuffer, StateDb } from '@lockstep/storage/state-db';
import { writeCarriedEpochs } from './last-rollback.ts';

/**
 * Maximum number of forced recoveries retained in the state. They are rare, and `sys/cluster/members` returns all of
 * them.
 */
export const recoveryHistoryEntriesMax = 16;

/**
 * Appends a forced recovery to the recovery history in the replicated state, so that it is still known after log
 * compaction.
 */
export function recordRecovery(state: WritableState, recovery: Recovery | undefined): void {
  if (recovery === undefined) return;
  const recoveries = [...readRecoveries(state), recovery].slice(-recoveryHistoryEntriesMax);
  state.put(recoveryHistoryStorageKey, recoveriesCodec.encode({ recoveries }));
}

/**
 * Returns the encoded history for a restore's log entry. Excluded nodes need the history to rejoin and to fail back.
 */
export function captureRecoveries(state: StateDb): Uint8Array | undefined {
  return getUnwrittenRecoveries(state) ?? state.mountState(rootNamespaceMounts.system).get(recoveryHistoryStorageKey);
}

/** Replaces the snapshot's history with the cluster's, if `writer` belongs to the first entry after a restore. */
export function writeCarriedRecoveries(state: StateDb, writer: LogEntryWriteBuffer): void {
  const carried = getUnwrittenRecoveries(state);
  if (carried === undefined) return;
  writer.mount(rootNamespaceMounts.system).put(recoveryHistoryStorageKey, Buffer.from(carried));
  writeCarriedEpochs(writer.mount(internalMountId), carried);
}

function getUnwrittenRecoveries({ restored, appliedIndex }: StateDb): Uint8Array | undefined {
  return restored?.index === appliedIndex ? restored.recoveries : undefined;
}

/** Formats the recovery history for `sys/cluster/members`, oldest first. */
export function buildRecoveryHistoryReply(state: Pick<WritableState, 'get'>): Json[] {
  return readRecoveries(state).map((recovery) => ({
    epoch: recovery.epoch,
    node: String(recovery.node),
    time: new Date(recovery.atMs).toISOString(),
    command: recovery.command,
    by: recovery.by,
    version: recovery.program,
    last_index: recovery.lastIndex,
    last_term: recovery.lastTerm,
    commit_index: recovery.commit,
    removed_nodes: recovery.removedNodes.map(String),
    ...(recovery.epochId === '' ? {} : { epoch_id: recovery.epochId }),
    ...(recovery.region === '' ? {} : { promoted_region: recovery.region }),
  }));
}

/** Returns the retained forced recoveries, oldest first. */
export function readRecoveries(state: Pick<WritableState, 'get'>): readonly Recovery[] {
  const stored = state.get(recoveryHistoryStorageKey);
  return stored === undefined ? [] : recoveriesCodec.decode(stored).recoveries;
}
