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

/** Thresholds for log compaction and the size of the retained tail. The simulator uses small values. */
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
  /** Returns the index after which a snapshot transfer still needs the log, if any. */
  readonly heldAt: () => LogIndex | undefined;
  readonly enter: (run: () => void) => void;
  readonly onCompacted: (snapshot: SnapshotMeta) => void;
}

/**
 * Discards old log entries. It never passes the state machine's durable index or entries needed after a snapshot
 * transfer, and it retains a tail for briefly disconnected followers.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions;
  #floor: LogIndex;
  #synced: LogIndex = LogIndex(0);
  #bytes = 0;
  #isRunning = false;
  /** Samples of the cumulative applied size, used to enforce `tailBytes`. */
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

  /** Resets the durable index after a state replacement. The index may decrease. */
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

  /** Compacts immediately, retaining no tail. Returns the index of the last compacted entry. */
  compactNow(): LogIndex {
    this.#compactTo(this.#getCompactionLimit());
    return this.#floor;
  }

  #getCompactionLimit(): number {
    const { feed, heldAt } = this.#options;
    // A state that was just switched to a snapshot is ahead of the log, until the log is reset.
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
    // A snapshot needs the membership at its index, but memberships from before the last restart are unknown. Retry
    // once more entries are applied.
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
