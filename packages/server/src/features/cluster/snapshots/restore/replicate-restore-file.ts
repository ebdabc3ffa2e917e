import type { NodeId } from '@lockstep/contract/ids';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import type { Membership } from '@lockstep/core/raft/types';
import { formatRestoreResource } from './restore-resource.ts';

/** Delay before retrying a peer that failed to confirm that it stored a restore file. */
const restoreReplicationRetryMs = 1_000;

export interface RestoreReplicationOptions {
  readonly id: string;
  /** Id of the local node, which already has the file. */
  readonly self: NodeId;
  readonly membership: () => Membership;
  readonly pull: SnapshotDownloader;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Cancels the replication. */
  readonly signal: AbortSignal;
}

/**
 * Requests that every voter store a restore file durably, and retries until a quorum confirms. Resolves with false if
 * aborted first.
 */
export function replicateRestoreFile(options: RestoreReplicationOptions): Promise<boolean> {
  const { id, self, membership, pull, setTimer, signal } = options;
  const holders = new Set<NodeId>([self]);
  const cleanups: (() => void)[] = [];
  return new Promise((resolve) => {
    const end = (isReplicated: boolean): void => {
      for (const stop of cleanups.splice(0)) stop();
      resolve(isReplicated);
    };
    if (hasQuorum(membership(), holders)) return end(true);
    if (signal.aborted) return end(false);
    signal.addEventListener('abort', () => end(false), { once: true });
    const requestReceipt = (node: NodeId): void => {
      const { cancel } = pull(node, formatRestoreResource({ kind: 'receipt', id }), 0, {
        onChunk: (_data, _offset, _total, next) => {
          holders.add(node);
          next();
          if (hasQuorum(membership(), holders)) end(true);
        },
        onEnd: () => {
          if (!holders.has(node) && !signal.aborted)
            cleanups.push(setTimer(restoreReplicationRetryMs, () => requestReceipt(node)));
        },
      });
      cleanups.push(cancel);
    };
    const { voters, votersOutgoing } = membership();
    for (const node of new Set([...voters, ...votersOutgoing])) if (node !== self) requestReceipt(node);
  });
}

/**
 * Returns true if a majority of the voters have the file. Joint consensus requires a majority of both the old and the
 * new voters.
 */
function hasQuorum({ voters, votersOutgoing }: Membership, holders: ReadonlySet<NodeId>): boolean {
  const isMajority = (nodes: readonly NodeId[]): boolean =>
    nodes.filter((node) => holders.has(node)).length > nodes.length / 2;
  return isMajority(voters) && (votersOutgoing.length === 0 || isMajority(votersOutgoing));
}
