import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { withStoppedLog } from '@lockstep/core/log/force-level-log';
import { iterateLogEntriesAfter } from '@lockstep/core/log/log-recovery';
import type { StoredLog } from '@lockstep/core/log/log-store';
import type { Entry } from '@lockstep/core/raft/types';
import { DataDirectory } from '../../disk/data-directory.ts';
import { failbackEntriesPerRequestMax } from '../../features/cluster/regions/failback/limits.ts';
import { requireOwner } from './recover-node.ts';

/** A client ends a request after the entry that reaches this size. */
const failbackBatchBytes = 256 * 1024;

/** A forced recovery, as `sys/cluster/members` reports it. */
export interface ReportedRecovery {
  readonly removedNodes: readonly number[];
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commit: number;
}

export interface LostEntryRange {
  readonly node: NodeId;
  /** The last entry that both logs are known to share. */
  readonly forkIndex: number;
  readonly lastIndex: number;
  /** Later entries may never have been acknowledged to a client. */
  readonly commitIndex: number;
  /** Number of entries after the fork that compaction has removed. */
  readonly compactedCount: number;
  /** Number of entries that change the membership, the seals or the keys, or restore a snapshot. */
  readonly controlCount: number;
}

/**
 * Reads the entries that a stopped node has and the recovered cluster lacks, and passes those with transactions to
 * `onBatch`, still encrypted.
 *
 * @throws {LockstepError} `failed-precondition` if the node is running, is not from the cluster `clusterId`, or none of
 * `recoveries` excluded it.
 */
export async function readLostEntries(options: {
  readonly directory: string;
  readonly clusterId: string;
  readonly recoveries: readonly ReportedRecovery[];
  readonly uid: number | undefined;
  readonly onBatch: (entries: readonly Entry[]) => Promise<void>;
}): Promise<LostEntryRange> {
  const { directory, clusterId, recoveries, onBatch } = options;
  const identity = DataDirectory.readIdentity(directory);
  if (identity === undefined)
    throw new LockstepError('not-initialized', `${directory} is not the data directory of a node that ever ran`);
  if (identity.clusterId !== clusterId)
    throw new LockstepError(
      'failed-precondition',
      `${directory} belongs to cluster ${identity.clusterId}, but the address reaches cluster ${clusterId}: use the new primary's address`,
    );
  const recovery = recoveries.find(({ removedNodes }) => removedNodes.includes(identity.node));
  if (recovery === undefined)
    throw new LockstepError(
      'failed-precondition',
      `no promotion of that cluster has excluded node ${identity.node}: check that the address is the new primary's, and that ${directory} is from the old one`,
    );
  requireOwner(directory, options.uid);
  const { logDirectory } = await DataDirectory.open(directory);
  return await withStoppedLog({ ...identity, directory: logDirectory }, async ({ database, recovered: { stored } }) => {
    const forkIndex = findForkIndex(stored, recovery);
    let batch: Entry[] = [];
    let bytes = 0;
    let controlCount = 0;
    for await (const entry of iterateLogEntriesAfter(database, LogIndex(Math.max(forkIndex, stored.snapshot.index)))) {
      if (entry.type === 'control' || entry.type === 'membership') controlCount += 1;
      if (entry.type !== 'transactions') continue;
      batch.push(entry);
      bytes += entry.data.length;
      if (bytes < failbackBatchBytes && batch.length < failbackEntriesPerRequestMax) continue;
      await onBatch(batch);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) await onBatch(batch);
    const { lastIndex, hardState, snapshot } = stored;
    const compactedCount = Math.max(0, snapshot.index - forkIndex);
    return { node: identity.node, forkIndex, lastIndex, commitIndex: hardState.commit, compactedCount, controlCount };
  });
}

/**
 * Two logs with the same term at an index are equal up to it (Raft, section 5.3). Otherwise the survivor's last entries
 * were replaced here, or are unknown here, and only its committed ones are certain to be shared.
 */
export function findForkIndex(
  { termRuns, snapshot, lastIndex }: Pick<StoredLog, 'termRuns' | 'snapshot' | 'lastIndex'>,
  recovery: Omit<ReportedRecovery, 'removedNodes'>,
): number {
  const at = Math.min(recovery.lastIndex, lastIndex);
  const term = termRuns.findLast(({ firstIndex }) => firstIndex <= at)?.term ?? snapshot.term;
  return term === recovery.lastTerm ? at : Math.min(recovery.commit, at);
}
