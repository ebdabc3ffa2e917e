import { LogIndex } from '@lockstep/contract/ids';
import type { EntryApplier } from './apply-feed.ts';
import {
  logCompactionIntervalBytes,
  logCompactionIntervalEntries,
  logSizeSampleIntervalEntries,
  logBytesRetainedAfterCompaction,
  logEntriesRetainedAfterCompaction,
} from '../limits.ts';
import type { LogStore } from '../log/log-store.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { Entry, SnapshotMeta } from '../raft/types.ts';

/** Thresholds for log compaction, and how many recent entries to keep. The simulator uses small values. */
export interface CompactionPolicy {
  readonly everyEntries: number;
  readonly everyBytes: number;
  readonly tailEntries: number;
  readonly tailBytes: number;
}

export const defaultCompactionPolicy: CompactionPolicy = {
  everyEntries: logCompactionIntervalEntries,
  everyBytes: logCompactionIntervalBytes,
  tailEntries: logEntriesRetainedAfterCompaction,
  tailBytes: logBytesRetainedAfterCompaction,
};

export interface LogCompactorOptions {
  readonly store: LogStore;
  readonly feed: EntryApplier;
  readonly memberships: MembershipHistory;
  readonly policy: CompactionPolicy;
  /** Index of the last compacted entry. */
  readonly floor: LogIndex;
  /** Returns the highest index that may be compacted during snapshot transfers, or undefined for no limit. */
  readonly heldAt: () => LogIndex | undefined;
  readonly enter: (run: () => void) => void;
  readonly onCompacted: (snapshot: SnapshotMeta) => void;
}

/**
 * Discards old log entries. It keeps:
 * - entries that the state machine has not durably applied;
 * - entries that follow a snapshot being transferred;
 * - recent entries, for briefly disconnected followers.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions;
  #floor: LogIndex;
  #synced: LogIndex = LogIndex(0);
  #bytes = 0;
  #isRunning = false;
  /**
   * Running total of applied bytes, sampled at regular log indexes. Used to limit the size of the log kept after
   * compaction.
   */
  readonly #sizes: { readonly index: LogIndex; readonly bytesBefore: number }[] = [];
  #bytesTotal = 0;
  count = 0;

  constructor(options: LogCompactorOptions) {
    this.#options = options;
    this.#floor = options.floor;
  }

  /** Index of the last compacted entry, including any compaction in progress. */
  get floor(): LogIndex {
    return this.#floor;
  }

  /** Sets the state machine's durable index after a snapshot is installed. The index may decrease. */
  stateReplaced(index: LogIndex): void {
    this.#synced = index;
  }

  /** Records that the state machine is durable through `index`. */
  synced(index: LogIndex): void {
    this.#synced = LogIndex(Math.max(this.#synced, index));
  }

  applied(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index % logSizeSampleIntervalEntries === 0)
        this.#sizes.push({ index: entry.index, bytesBefore: this.#bytesTotal });
      this.#bytesTotal += entry.data.length;
      this.#bytes += entry.data.length;
    }
  }

  logReset(index: LogIndex): void {
    this.#floor = index;
    this.#sizes.length = 0;
    this.#bytes = 0;
  }

  /** Compacts if a policy threshold is reached. Call once per tick. */
  maybeCompact(): void {
    const { feed, policy } = this.#options;
    const isDue =
      feed.applied - this.#floor >= policy.everyEntries + policy.tailEntries || this.#bytes >= policy.everyBytes;
    if (isDue) this.#compactTo(Math.min(this.#getCompactionLimit(), feed.applied - this.#tailEntries()));
  }

  /** Compacts the log immediately, without keeping recent entries for followers. Returns the last compacted index. */
  compactNow(): LogIndex {
    this.#compactTo(this.#getCompactionLimit());
    return this.#floor;
  }

  #getCompactionLimit(): number {
    const { feed, heldAt } = this.#options;
    // Do not compact past the log's commit index (`feed.known`). Just after a snapshot is installed, the applied index
    // can be ahead of the log.
    return Math.min(this.#synced, feed.applied, feed.known, heldAt() ?? Number.POSITIVE_INFINITY);
  }

  #tailEntries(): number {
    const { policy, feed } = this.#options;
    const tooOld = this.#sizes.findLast((size) => this.#bytesTotal - size.bytesBefore > policy.tailBytes);
    return tooOld === undefined ? policy.tailEntries : Math.min(policy.tailEntries, feed.applied - tooOld.index);
  }

  #compactTo(target: number): void {
    if (this.#isRunning || target <= this.#floor) return;
    const index = LogIndex(target);
    const membership = this.#options.memberships.at(index);
    // Skip this compaction if the membership at `index` is unknown, because the snapshot metadata needs it. This
    // happens for indexes from before the last restart.
    if (membership === undefined) return;
    const snapshot: SnapshotMeta = { id: '', index, term: this.#options.feed.termAt(index), membership };
    this.#isRunning = true;
    this.#floor = index;
    this.#bytes = 0;
    this.#options.store.compact(snapshot, () => this.#options.enter(() => this.#compacted(snapshot)));
  }

  #compacted(snapshot: SnapshotMeta): void {
    this.#isRunning = false;
    this.count++;
    const keep = this.#sizes.findIndex((size) => size.index > snapshot.index);
    this.#sizes.splice(0, keep === -1 ? this.#sizes.length : keep);
    this.#options.onCompacted(snapshot);
  }
}
