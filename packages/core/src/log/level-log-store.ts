import { assert, getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import type { Entry, HardState, Membership, PersistBatch, SnapshotMeta } from '../raft/types.ts';
import type { LevelDbSpaceReclaimer } from './space-reclaimer.ts';
import type { LogDatabase, WriteBatch } from './log-database.ts';
import type { RecoveredLog } from './log-recovery.ts';
import {
  encodeHardState,
  encodeLogMeta,
  LogEntryKeyEncoder,
  hardStateStorageKey,
  type LogMeta,
  logMetadataStorageKey,
} from './log-records.ts';
import type { LogStore, LogStoreStats } from './log-store.ts';
import type { SyncedLogState, SyncedLogStateFile } from './synced-log-state-file.ts';
import { PackedLogEntryStore, type RecordSizeLimits } from './record-log.ts';

/**
 * Maximum queued calls in a log store. The driver has one write and a few reads in flight, so exceeding this is a bug.
 */
export const logStoreQueueLengthMax = 1024;
/**
 * Maximum records deleted per batch after a compaction. A batch takes about 2 ms, so writes are not delayed for long.
 */
const logRecordsDeletedPerBatchMax = 512;
/**
 * Interval at which the last synced log index is saved to the MARKER file. At startup, lost entries can be detected
 * only up to the saved index.
 */
const syncedIndexSaveIntervalMs = 100;

interface LevelLogParts {
  readonly database: LogDatabase;
  readonly marker: SyncedLogStateFile;
  readonly meta: LogMeta;
  readonly recovered: RecoveredLog;
  readonly recordSize: RecordSizeLimits;
  readonly reclaimer: LevelDbSpaceReclaimer;
  readonly onFatal: (error: Error) => void;
  readonly now: () => number;
  readonly onSync: (ms: number) => void;
}

interface QueuedCall {
  readonly kind: 'change' | 'read' | 'maintenance';
  readonly enqueuedMs: number;
  /** Performs the operation. Resolves to a function that passes the result to the caller's callback. */
  readonly run: () => Promise<() => void>;
}

type ReadRange = Parameters<LogStore['read']>[0];

/**
 * A Raft log store backed by LevelDB. Calls run one at a time, in order, as `LogDatabase` requires.
 *
 * After a failed write, LevelDB acknowledges further writes and then loses them, so the first failure of any kind
 * disables the store permanently.
 */
export class LevelDbLogStore implements LogStore {
  readonly #database: LogDatabase;
  readonly #marker: SyncedLogStateFile;
  readonly #onFatal: (error: Error) => void;
  readonly #now: () => number;
  readonly #onSync: (ms: number) => void;
  readonly #key = new LogEntryKeyEncoder();
  readonly #log: PackedLogEntryStore;
  readonly #reclaimer: LevelDbSpaceReclaimer;
  readonly #calls: QueuedCall[] = [];
  /** Number of queued calls, excluding internal maintenance. */
  #waiting = 0;
  #running: Promise<void> | undefined;
  #state: 'open' | 'closing' | 'poisoned' = 'open';

  #meta: LogMeta;
  #hardState: HardState;
  /** Last log index known to be synced to disk. */
  #syncedIndex: number;
  /** Start indexes of compacted records that have not been deleted yet. */
  readonly #pendingDeletes: number[] = [];

  #markedMs: number;
  #markerTimer: NodeJS.Timeout | undefined;
  #lastSyncMs = 0;
  #completedCalls = 0;
  #writes = 0;
  #syncs = 0;

  constructor(opened: LevelLogParts) {
    const { recovered } = opened;
    this.#database = opened.database;
    this.#marker = opened.marker;
    this.#onFatal = opened.onFatal;
    this.#now = opened.now;
    this.#onSync = opened.onSync;
    this.#meta = opened.meta;
    this.#reclaimer = opened.reclaimer;
    this.#hardState = recovered.stored.hardState;
    const { database, recordSize: size } = opened;
    this.#log = new PackedLogEntryStore({ database, recovered, chain: opened.meta.chain, size });
    // All recovered entries are already durable, because LevelDB syncs them when it opens the database.
    this.#syncedIndex = this.#log.lastIndex;
    this.#markedMs = opened.now();
    this.#scheduleDeletes(recovered.pendingDeletes);
    this.#scheduleMarkerWrite();
  }

  write(batches: readonly PersistBatch[], done: () => void): void {
    this.#enqueue('change', async () => {
      const mustSync = batches.some((batch) => batch.mustSync);
      const operations = this.#database.batch();
      for (const batch of batches) this.#add(operations, batch);
      this.#log.flush(operations);
      const { mark } = this.#marker;
      // Lower the last index in the MARKER file before truncating the log. Otherwise, the next startup would mistake
      // the shorter log for data loss.
      if (this.#log.lastIndex < mark.lastIndex)
        await this.#writeMarker({ ...mark, lastIndex: LogIndex(this.#log.lastIndex) });
      await this.#commit(operations, mustSync);
      // Copy the vote to a separate file (MARKER) before sending it. Without the copy, the node could vote twice in a
      // term if LevelDB lost its latest writes.
      if (mustSync && this.#isVoteUnmarked()) await this.#writeMarker(this.#getDurableState());
      this.#scheduleMarkerWrite();
      return done;
    });
  }

  read(range: ReadRange, done: (entries: readonly Entry[] | 'compacted') => void): void {
    this.#enqueue('read', async () => {
      const found = range.from <= this.#meta.snapshot.index ? 'compacted' : await this.#log.read(range);
      return () => done(found);
    });
  }

  compact(snapshot: SnapshotMeta, done: () => void): void {
    this.#enqueue('change', async () => {
      if (snapshot.index > this.#meta.snapshot.index) {
        const { chain, dropped } = this.#log.compact(snapshot.index, snapshot.term);
        const isMembershipNewer = this.#meta.appliedMembershipIndex >= snapshot.index;
        const { membership, appliedMembershipIndex } = isMembershipNewer
          ? this.#meta
          : { membership: snapshot.membership, appliedMembershipIndex: snapshot.index };
        this.#meta = { ...this.#meta, snapshot, chain, membership, appliedMembershipIndex };
        await this.#commit(this.#database.batch().put(logMetadataStorageKey, encodeLogMeta(this.#meta)), true);
        this.#scheduleDeletes(dropped);
      }
      return done;
    });
  }

  saveMembership(membership: Membership, index: LogIndex, done: () => void): void {
    this.#enqueue('change', async () => {
      this.#meta = { ...this.#meta, membership, appliedMembershipIndex: index };
      await this.#commit(this.#database.batch().put(logMetadataStorageKey, encodeLogMeta(this.#meta)), true);
      return done;
    });
  }

  stats(): LogStoreStats {
    // Find the oldest pending write. Include background maintenance writes, because they also block the queue when they
    // stall.
    const oldest = this.#calls.find((call) => call.kind !== 'read');
    const oldestPendingMs = oldest === undefined ? 0 : this.#now() - oldest.enqueuedMs;
    return {
      lastSyncMs: this.#lastSyncMs,
      oldestPendingMs,
      completedCalls: this.#completedCalls,
      writes: this.#writes,
      syncs: this.#syncs,
    };
  }

  /** Completes the queued calls and releases the directory. Later calls are ignored. */
  async close(): Promise<void> {
    if (this.#state === 'open') this.#state = 'closing';
    clearTimeout(this.#markerTimer);
    await this.#running;
    await this.#reclaimer.waitUntilIdle();
    try {
      if (this.#state === 'closing' && this.#isMarkerStale()) await this.#writeMarker(this.#getDurableState());
    } finally {
      await this.#marker.close();
      await this.#database.close();
    }
  }

  #enqueue(kind: QueuedCall['kind'], run: QueuedCall['run']): void {
    if (this.#state !== 'open') return;
    if (kind !== 'maintenance') {
      assert(
        this.#waiting < logStoreQueueLengthMax,
        `at most ${logStoreQueueLengthMax} calls may wait in the log store`,
      );
      this.#waiting++;
    }
    this.#calls.push({ kind, enqueuedMs: this.#now(), run });
    this.#running ??= this.#drain();
  }

  async #drain(): Promise<void> {
    // Yield so that callbacks never run synchronously.
    await Promise.resolve();
    try {
      for (let call = this.#calls[0]; call !== undefined; call = this.#calls[0]) {
        const callback = await call.run();
        this.#calls.shift();
        this.#completedCalls++;
        if (call.kind !== 'maintenance') this.#waiting--;
        callback();
      }
    } catch (cause) {
      this.#poison(cause);
    }
    this.#running = undefined;
  }

  #poison(cause: unknown): void {
    if (this.#state === 'poisoned') return;
    this.#state = 'poisoned';
    this.#calls.length = 0;
    clearTimeout(this.#markerTimer);
    const message = getErrorMessage(cause);
    this.#onFatal(new LockstepError('internal', `log store failed and is permanently closed: ${message}`, { cause }));
  }

  async #commit(operations: WriteBatch, mustSync: boolean): Promise<void> {
    const start = this.#now();
    await operations.write({ sync: mustSync });
    this.#writes++;
    this.#syncedIndex = mustSync ? this.#log.lastIndex : Math.min(this.#syncedIndex, this.#log.lastIndex);
    if (!mustSync) return;
    this.#syncs++;
    this.#lastSyncMs = this.#now() - start;
    this.#onSync(this.#lastSyncMs);
  }

  #add(operations: WriteBatch, batch: PersistBatch): void {
    if (batch.snapshot !== undefined) this.#resetToSnapshot(operations, batch.snapshot);
    if (batch.truncateFrom !== undefined) this.#log.truncate(operations, batch.truncateFrom);
    for (const entry of batch.entries) this.#log.append(entry);
    if (batch.hardState === undefined) return;
    this.#hardState = batch.hardState;
    operations.put(hardStateStorageKey, encodeHardState(batch.hardState));
  }

  #resetToSnapshot(operations: WriteBatch, snapshot: SnapshotMeta): void {
    this.#scheduleDeletes(this.#log.resetToSnapshot(operations, snapshot));
    const { identity } = this.#meta;
    const { membership, index } = snapshot;
    this.#meta = { identity, snapshot, chain: 0, membership, appliedMembershipIndex: index };
    operations.put(logMetadataStorageKey, encodeLogMeta(this.#meta));
  }

  #scheduleDeletes(starts: readonly number[]): void {
    if (starts.length === 0) return;
    const isScheduled = this.#pendingDeletes.length > 0;
    for (const start of starts) this.#pendingDeletes.push(start);
    if (!isScheduled) this.#enqueue('maintenance', () => this.#deleteNextBatch());
  }

  /**
   * Deletes one batch of compacted records and queues the next batch. Syncs the write, because unsynced pages can reach
   * the disk out of order.
   */
  async #deleteNextBatch(): Promise<() => void> {
    const operations = this.#database.batch();
    for (const start of this.#pendingDeletes.slice(0, logRecordsDeletedPerBatchMax))
      operations.del(this.#key.encode(start));
    await this.#commit(operations, true);
    const last = this.#pendingDeletes.splice(0, logRecordsDeletedPerBatchMax).at(-1);
    if (this.#pendingDeletes.length > 0) this.#enqueue('maintenance', () => this.#deleteNextBatch());
    else if (last !== undefined) this.#reclaimer.reclaimThrough(last).catch((cause: unknown) => this.#poison(cause));
    return noop;
  }

  #getDurableState(): SyncedLogState {
    const { term, vote } = this.#hardState;
    return { term, vote, lastIndex: LogIndex(this.#syncedIndex) };
  }

  #isVoteUnmarked(): boolean {
    const { mark } = this.#marker;
    return mark.term !== this.#hardState.term || mark.vote !== this.#hardState.vote;
  }

  #isMarkerStale(): boolean {
    return this.#isVoteUnmarked() || this.#marker.mark.lastIndex !== this.#syncedIndex;
  }

  async #writeMarker(mark: SyncedLogState): Promise<void> {
    await this.#marker.write(mark);
    this.#markedMs = this.#now();
  }

  /**
   * Schedules a write of the last synced index to the MARKER file, at most once per `syncedIndexSaveIntervalMs`. A
   * timer ensures that the file is updated even if no more entries arrive.
   */
  #scheduleMarkerWrite(): void {
    if (this.#markerTimer !== undefined || !this.#isMarkerStale()) return;
    const waitMs = Math.max(0, syncedIndexSaveIntervalMs - (this.#now() - this.#markedMs));
    this.#markerTimer = setTimeout(() => {
      this.#markerTimer = undefined;
      this.#enqueue('maintenance', async () => {
        await this.#writeMarker(this.#getDurableState());
        return noop;
      });
    }, waitMs);
  }
}

function noop(): void {}
