import { LogIndex } from '@lockstep/contract/ids';
import type { EntryApplier } from './apply-feed.ts';
import { LogSizeIndex } from '../log/log-sizes.ts';
import type { LogStore } from '../log/log-store.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { Entry, SnapshotMeta } from '../raft/types.ts';

/** Number of applied entries that triggers a Raft log compaction. etcd and hashicorp/raft use similar values. */
const logCompactionIntervalEntries = 10_000;
/** Number of bytes of applied entries that triggers a Raft log compaction. */
const logCompactionIntervalBytes = 64 * 1024 * 1024;
/**
 * Maximum number and size of the applied entries that a node retains for lagging followers. They bound the time that a
 * node needs to verify its log at startup. The disk budget usually sets a lower size.
 */
const retainedLogEntriesMax = 250_000;
const retainedLogBytesMax = 2048 * 1024 * 1024;
/** The log is also compacted when it exceeds its retained size by this fraction, so that a small limit is kept. */
const retainedLogExcessRatioMax = 0.25;

/** Thresholds for log compaction, and the most entries to keep. The simulator uses small values. */
export interface CompactionPolicy {
  readonly everyEntries: number;
  readonly everyBytes: number;
  readonly tailEntries: number;
  readonly tailBytes: number;
}

export const defaultCompactionPolicy: CompactionPolicy = {
  everyEntries: logCompactionIntervalEntries,
  everyBytes: logCompactionIntervalBytes,
  tailEntries: retainedLogEntriesMax,
  tailBytes: retainedLogBytesMax,
};

/** The log's disk usage, in bytes. */
export interface LogSpaceUsage {
  readonly sizeBytes: number;
  /** The part that a compaction could discard now. */
  readonly reclaimableBytes: number;
}

/** The log's share of the disk, in bytes. */
export interface LogSpaceLimits {
  /** Size of the applied entries to retain for lagging followers. */
  readonly retainedBytes: number;
  /** Size up to which the log may grow while a snapshot transfer holds it. */
  readonly bytesMax: number;
}

const unlimitedSpace: LogSpaceLimits = { retainedBytes: Number.POSITIVE_INFINITY, bytesMax: Number.POSITIVE_INFINITY };

export interface LogCompactorOptions {
  /** See `NodeOptions.logSizes`. */
  readonly logSizes?: LogSizeIndex;
  /** See `NodeOptions.planLogSpace`. */
  readonly planLogSpace?: (usage: LogSpaceUsage) => LogSpaceLimits;
  readonly store: LogStore;
  readonly feed: EntryApplier;
  readonly memberships: MembershipHistory;
  readonly policy: CompactionPolicy;
  /** Index of the last compacted entry. */
  readonly floor: LogIndex;
  /** Returns the highest index that may be compacted during snapshot transfers, or undefined for no limit. */
  readonly heldAt: () => LogIndex | undefined;
  /** Whether this node needs the held entries itself, so that they must be kept even if space is short. */
  readonly isHoldRequired: () => boolean;
  readonly enter: (run: () => void) => void;
  readonly onCompacted: (snapshot: SnapshotMeta) => void;
}

/**
 * Discards old log entries. It keeps:
 * - entries that the state machine has not durably applied;
 * - entries that follow a snapshot being transferred, while they fit on the disk;
 * - recent entries, so that a follower that restarts needs no snapshot. Every node keeps them, since any may lead.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions;
  #floor: LogIndex;
  #synced: LogIndex = LogIndex(0);
  #isRunning = false;
  #sizes: LogSizeIndex;
  count = 0;

  constructor(options: LogCompactorOptions) {
    this.#options = options;
    this.#floor = options.floor;
    this.#sizes = options.logSizes ?? new LogSizeIndex(options.floor);
    this.#sizes.dropThrough(options.floor);
  }

  /** Estimated disk space of the log, in bytes. Entries that arrived since the start count once they are applied. */
  get sizeBytes(): number {
    return this.#sizes.getBytesAfter(this.#floor);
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
    for (const entry of entries) this.#sizes.add(entry);
  }

  logReset(index: LogIndex): void {
    this.#floor = index;
    this.#sizes = new LogSizeIndex(index);
  }

  /** Compacts if a policy threshold is reached. Call once per tick. */
  maybeCompact(): void {
    const { feed, policy, memberships, planLogSpace, isHoldRequired } = this.#options;
    const { sizeBytes } = this;
    const limit = this.#getCompactionLimit();
    const reclaimableBytes = sizeBytes - this.#sizes.getBytesAfter(limit);
    const limits = planLogSpace?.({ sizeBytes, reclaimableBytes }) ?? unlimitedSpace;
    const retainedBytes = Math.min(policy.tailBytes, limits.retainedBytes);
    const isDue =
      feed.applied - this.#floor >= policy.everyEntries + policy.tailEntries ||
      sizeBytes - retainedBytes >= Math.min(policy.everyBytes, retainedBytes * retainedLogExcessRatioMax);
    if (!isDue) return;
    const target = Math.max(feed.applied - policy.tailEntries, this.#sizes.findIndexKeeping(retainedBytes));
    if (sizeBytes <= limits.bytesMax || isHoldRequired()) return this.#compactTo(Math.min(limit, target));
    // The log does not fit on the disk. If the held entries alone are too many, their follower needs another snapshot.
    const highest = sizeBytes - reclaimableBytes > limits.bytesMax ? this.#getCompactionLimit(() => undefined) : limit;
    // Do not wait for `target` to reach an index whose membership is known.
    this.#compactTo(Math.min(highest, Math.max(target, memberships.firstIndex)));
  }

  /** Compacts the log immediately, without keeping recent entries for followers. Returns the last compacted index. */
  compactNow(): LogIndex {
    this.#compactTo(this.#getCompactionLimit());
    return this.#floor;
  }

  #getCompactionLimit(heldAt = this.#options.heldAt): number {
    const { feed } = this.#options;
    // Do not compact past the log's commit index (`feed.known`). Just after a snapshot is installed, the applied index
    // can be ahead of the log.
    return Math.min(this.#synced, feed.applied, feed.known, heldAt() ?? Number.POSITIVE_INFINITY);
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
    this.#sizes.dropThrough(index);
    this.#options.store.compact(snapshot, () => this.#options.enter(() => this.#compacted(snapshot)));
  }

  #compacted(snapshot: SnapshotMeta): void {
    this.#isRunning = false;
    this.count++;
    this.#options.onCompacted(snapshot);
  }
}
