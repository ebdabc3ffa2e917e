import { assert } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { Entry, HardState, Membership, PersistBatch, SnapshotMeta } from '../raft/types.ts';
import { cachedLogTailBytesMax } from './log-recovery.ts';
import { logStoreQueueLengthMax } from './level-log-store.ts';
import type { LogStore, LogStoreStats, StoredLog } from './log-store.ts';

/** The contents of a simulated disk. The entries start at `snapshot.index + 1`. */
export interface MemoryLogImage {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta;
  readonly membership: Membership;
  readonly appliedMembershipIndex: LogIndex;
  readonly entries: readonly Entry[];
}

/** Returns the image of a newly formatted disk with no entries. */
export function createEmptyMemoryLogImage(membership: Membership): MemoryLogImage {
  return {
    hardState: { term: Term(0), vote: NodeId(0), commit: LogIndex(0) },
    snapshot: { id: '', index: LogIndex(0), term: Term(0), membership },
    membership,
    appliedMembershipIndex: LogIndex(0),
    entries: [],
  };
}

/** Kind of simulated I/O: `sync` includes an fsync, `write` reaches only the page cache, and `read` changes nothing. */
export type MemoryLogOperation = 'write' | 'sync' | 'read';

export interface MemoryLogOptions {
  /** Runs `work` asynchronously, at most once. Never running it simulates a hung disk or a crash. */
  readonly schedule: (work: () => void, kind: MemoryLogOperation) => void;
  readonly onFatal?: (error: Error) => void;
  /** Monotonic clock in milliseconds, used by `stats`. */
  readonly now?: () => number;
}

type Change =
  | { readonly kind: 'write'; readonly batches: readonly PersistBatch[] }
  | { readonly kind: 'compact'; readonly snapshot: SnapshotMeta }
  | { readonly kind: 'membership'; readonly membership: Membership; readonly index: LogIndex };

interface QueuedCall {
  readonly work: MemoryLogOperation;
  readonly start: () => void;
  readonly finish: () => void;
  readonly enqueuedMs: number;
}

/**
 * A log store on a simulated disk. Calls complete in order when the scheduler runs them. `durableImage()` returns the
 * state after a crash: all synced writes plus a chosen prefix of the unsynced ones.
 */
export class MemoryLog implements LogStore {
  readonly #options: MemoryLogOptions;
  readonly #initial: MemoryLogImage;
  /** Contents visible to reads, including unsynced changes. */
  readonly #visible: DiskContents;
  /** Contents guaranteed to survive a crash. */
  readonly #durable: DiskContents;
  /** Unsynced changes, oldest first. Any prefix of them may survive a crash. */
  #unsynced: Change[] = [];
  readonly #calls: QueuedCall[] = [];
  #isBusy = false;
  #isPoisoned = false;
  /** Maximum number of unsynced changes that can survive a crash. Changes after a failed write are always lost. */
  #survivingMax = Number.POSITIVE_INFINITY;
  #failure: Error | undefined;
  #completedCalls = 0;
  #writes = 0;
  #syncs = 0;
  #lastSyncMs = 0;

  constructor(image: MemoryLogImage, options: MemoryLogOptions) {
    this.#options = options;
    this.#initial = image;
    this.#visible = new DiskContents(image);
    this.#durable = new DiskContents(image);
  }

  /** Returns the contents that the store was created with. */
  stored(): StoredLog {
    return toStoredLog(this.#initial);
  }

  write(batches: readonly PersistBatch[], done: () => void): void {
    const mustSync = batches.some((batch) => batch.mustSync);
    this.#change({ kind: 'write', batches }, mustSync ? 'sync' : 'write', done);
  }

  compact(snapshot: SnapshotMeta, done: () => void): void {
    this.#change({ kind: 'compact', snapshot }, 'sync', done);
  }

  saveMembership(membership: Membership, index: LogIndex, done: () => void): void {
    this.#change({ kind: 'membership', membership, index }, 'sync', done);
  }

  read(range: ReadRange, done: (entries: readonly Entry[] | 'compacted') => void): void {
    this.#enqueue(
      'read',
      () => undefined,
      () => done(this.#visible.read(range)),
    );
  }

  stats(): LogStoreStats {
    const oldest = this.#calls.find((call) => call.work !== 'read');
    const oldestPendingMs = oldest === undefined ? 0 : this.#now() - oldest.enqueuedMs;
    return {
      lastSyncMs: this.#lastSyncMs,
      oldestPendingMs,
      completedCalls: this.#completedCalls,
      writes: this.#writes,
      syncs: this.#syncs,
    };
  }

  /** Stops all callbacks, without syncing pending changes. */
  close(): Promise<void> {
    this.#isPoisoned = true;
    return Promise.resolve();
  }

  /** Makes the next write fail, which calls `onFatal` and stops all callbacks. Pass undefined to cancel. */
  failNextWrite(error: Error | undefined): void {
    this.#failure = error;
  }

  /** Returns the number of changes that have started but are not yet synced. */
  unsyncedCount(): number {
    return this.#unsynced.length;
  }

  /** Returns the disk contents after a crash in which the oldest `unsyncedKept` unsynced changes survive. */
  durableImage(unsyncedKept = 0): MemoryLogImage {
    const contents = new DiskContents(this.#durable.image());
    const retained = Math.min(unsyncedKept, this.#survivingMax);
    for (const change of this.#unsynced.slice(0, retained)) contents.apply(change);
    return contents.image();
  }

  #change(change: Change, work: MemoryLogOperation, done: () => void): void {
    const start = (): void => {
      this.#visible.apply(change);
      this.#unsynced.push(change);
    };
    const finish = (): void => {
      this.#writes++;
      if (work === 'sync') this.#sync();
      done();
    };
    this.#enqueue(work, start, finish);
  }

  #enqueue(work: MemoryLogOperation, start: () => void, finish: () => void): void {
    if (this.#isPoisoned) return;
    assert(
      this.#calls.length < logStoreQueueLengthMax,
      `at most ${logStoreQueueLengthMax} calls may wait in the log store`,
    );
    this.#calls.push({ work, start, finish, enqueuedMs: this.#now() });
    this.#next();
  }

  #next(): void {
    const call = this.#calls[0];
    if (call === undefined || this.#isBusy || this.#isPoisoned) return;
    this.#isBusy = true;
    call.start();
    this.#options.schedule(() => this.#finish(call), call.work);
  }

  #finish(call: QueuedCall): void {
    if (this.#isPoisoned) return;
    if (this.#failure !== undefined && call.work !== 'read') {
      this.#survivingMax = this.#unsynced.length;
      this.#isPoisoned = true;
      this.#options.onFatal?.(this.#failure);
      return;
    }
    if (call.work === 'sync') this.#lastSyncMs = this.#now() - call.enqueuedMs;
    this.#calls.shift();
    this.#completedCalls++;
    this.#isBusy = false;
    call.finish();
    this.#next();
  }

  #sync(): void {
    this.#syncs++;
    if (this.#survivingMax < Number.POSITIVE_INFINITY) return;
    for (const change of this.#unsynced) this.#durable.apply(change);
    this.#unsynced = [];
  }

  #now(): number {
    return this.#options.now?.() ?? 0;
  }
}

interface ReadRange {
  readonly from: LogIndex;
  readonly until: LogIndex;
  readonly bytesMax: number;
}

/** A mutable copy of a disk's contents. */
class DiskContents {
  #hardState: HardState;
  #snapshot: SnapshotMeta;
  #membership: Membership;
  #appliedMembershipIndex: LogIndex;
  #entries: Entry[];

  constructor(image: MemoryLogImage) {
    this.#hardState = image.hardState;
    this.#snapshot = image.snapshot;
    this.#membership = image.membership;
    this.#appliedMembershipIndex = image.appliedMembershipIndex;
    this.#entries = [...image.entries];
  }

  image(): MemoryLogImage {
    return {
      hardState: this.#hardState,
      snapshot: this.#snapshot,
      membership: this.#membership,
      appliedMembershipIndex: this.#appliedMembershipIndex,
      entries: [...this.#entries],
    };
  }

  read(range: ReadRange): readonly Entry[] | 'compacted' {
    if (range.from <= this.#snapshot.index) return 'compacted';
    const offset = range.from - this.#snapshot.index - 1;
    const candidates = this.#entries.slice(offset, offset + Math.max(0, range.until - range.from));
    return limitSize(candidates, range.bytesMax);
  }

  apply(change: Change): void {
    switch (change.kind) {
      case 'write':
        for (const batch of change.batches) this.#applyBatch(batch);
        return;
      case 'compact':
        this.#compact(change.snapshot);
        return;
      case 'membership':
        this.#membership = change.membership;
        this.#appliedMembershipIndex = change.index;
        return;
      default:
        change satisfies never;
    }
  }

  #applyBatch(batch: PersistBatch): void {
    if (batch.snapshot !== undefined) {
      this.#snapshot = batch.snapshot;
      this.#membership = batch.snapshot.membership;
      this.#appliedMembershipIndex = batch.snapshot.index;
      this.#entries = [];
    }
    if (batch.truncateFrom !== undefined) this.#truncate(batch.truncateFrom);
    for (const entry of batch.entries) this.#append(entry);
    if (batch.hardState !== undefined) this.#hardState = batch.hardState;
  }

  #truncate(from: LogIndex): void {
    assert(
      from > this.#snapshot.index,
      `the log can't be truncated at ${from}: it begins after ${this.#snapshot.index}`,
    );
    this.#entries.length = Math.min(this.#entries.length, from - this.#snapshot.index - 1);
  }

  #append(entry: Entry): void {
    const next = this.#snapshot.index + this.#entries.length + 1;
    assert(entry.index === next, `entry ${entry.index} appended where the log expects ${next}`);
    const lastTerm = this.#entries.at(-1)?.term ?? this.#snapshot.term;
    assert(entry.term >= lastTerm, `entry ${entry.index} has term ${entry.term}, below its predecessor's ${lastTerm}`);
    this.#entries.push(entry);
  }

  #compact(snapshot: SnapshotMeta): void {
    if (snapshot.index <= this.#snapshot.index) return;
    const discardCount = snapshot.index - this.#snapshot.index;
    assert(discardCount <= this.#entries.length, `compaction to ${snapshot.index} passes the end of the log`);
    const term = this.#entries[discardCount - 1]?.term;
    assert(term === snapshot.term, `compaction to ${snapshot.index} names term ${snapshot.term}, not ${term}`);
    this.#entries.splice(0, discardCount);
    this.#snapshot = snapshot;
    if (snapshot.index <= this.#appliedMembershipIndex) return;
    this.#membership = snapshot.membership;
    this.#appliedMembershipIndex = snapshot.index;
  }
}

/** Returns the longest prefix whose data fits in `bytesMax`, but always includes the first entry. */
function limitSize(entries: readonly Entry[], bytesMax: number): readonly Entry[] {
  let bytes = 0;
  for (const [position, entry] of entries.entries()) {
    bytes += entry.data.length;
    if (bytes > bytesMax && position > 0) return entries.slice(0, position);
  }
  return entries;
}

function toStoredLog(image: MemoryLogImage): StoredLog {
  const { entries, snapshot } = image;
  const termRuns: { firstIndex: LogIndex; term: Term }[] = [];
  for (const entry of entries) {
    if (termRuns.at(-1)?.term !== entry.term) termRuns.push({ firstIndex: entry.index, term: entry.term });
  }
  let bytes = 0;
  let tailStart = entries.length;
  while (tailStart > 0) {
    bytes += entries[tailStart - 1]?.data.length ?? 0;
    if (bytes > cachedLogTailBytesMax) break;
    tailStart--;
  }
  return {
    hardState: image.hardState,
    snapshot,
    membership: image.membership,
    appliedMembershipIndex: image.appliedMembershipIndex,
    firstIndex: LogIndex(snapshot.index + 1),
    lastIndex: LogIndex(snapshot.index + entries.length),
    termRuns,
    tail: entries.slice(tailStart),
  };
}
