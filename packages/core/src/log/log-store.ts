import type { LogIndex, Term } from '@lockstep/contract/ids';
import type { Entry, HardState, Membership, PersistBatch, SnapshotMeta } from '../raft/types.ts';

/** The contents of a log store at startup. */
export interface StoredLog {
  readonly hardState: HardState;
  /** The snapshot that precedes the first entry. Its index is 0 if the log starts at entry 1. */
  readonly snapshot: SnapshotMeta;
  /** The cluster membership after applying all changes up to `appliedMembershipIndex`. */
  readonly membership: Membership;
  readonly appliedMembershipIndex: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** Terms of all entries. Each item gives the first index and the term of consecutive entries that share a term. */
  readonly termRuns: readonly { readonly firstIndex: LogIndex; readonly term: Term }[];
  /** The most recent entries, up to a byte limit, so that most reads avoid the disk. */
  readonly tail: readonly Entry[];
}

/**
 * A node's durable Raft log. Calls complete in order, through callbacks, so that the simulator can schedule them.
 *
 * A failed write is fatal: the store calls `onFatal` once, invokes no further callbacks and never writes again.
 */
export interface LogStore {
  /**
   * Writes the batches atomically and in order. Calls `done` when they are durable, or merely written if none has
   * `mustSync`. The driver keeps at most one write in flight and merges waiting batches.
   */
  readonly write: (batches: readonly PersistBatch[], done: () => void) => void;
  /**
   * Reads the entries in [from, until), limited to `bytesMax` but always including the first. Yields `compacted` if
   * `from` precedes the log's first index.
   */
  readonly read: (
    range: { readonly from: LogIndex; readonly until: LogIndex; readonly bytesMax: number },
    done: (entries: readonly Entry[] | 'compacted') => void,
  ) => void;
  /** Discards all entries through `snapshot.index`. The new first index is made durable before anything is deleted. */
  readonly compact: (snapshot: SnapshotMeta, done: () => void) => void;
  /**
   * Saves the membership that results from applying the entry at `index`. It is stored with the log so that changes
   * also take effect on sealed nodes.
   */
  readonly saveMembership: (membership: Membership, index: LogIndex, done: () => void) => void;
  readonly stats: () => LogStoreStats;
  readonly close: () => Promise<void>;
}

export interface LogStoreStats {
  readonly lastSyncMs: number;
  readonly oldestPendingMs: number;
  /** Number of calls of any kind that have completed. */
  readonly completedCalls: number;
  readonly writes: number;
  readonly syncs: number;
}
