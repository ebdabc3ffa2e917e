import { assert } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import type { ActiveDatabase } from './active-database.ts';
import { type EncodedWriteBatch, isCorruptionError } from './state-database.ts';
import { appliedIndexStorageKey, sealConfigStorageKey, stateDigestStorageKey } from './state-key.ts';
import {
  appliedIndexRecordCodec,
  type SealConfigRecord,
  sealConfigRecordCodec,
  digestRecordCodec,
} from './state-records.ts';

/**
 * Maximum size of the writes queued for the database, about two seconds of work for a busy disk.
 * Above it, no log entries are applied until the queue drains.
 */
export const writeQueueBytesMax: number = 64 * 1024 * 1024;
/** Time for which applied entries are collected into one batch. Each batch costs a switch to the commit thread. */
const stateWriteDelayMs = 100;
/** Size above which a batch is written without waiting. Every range query scans the waiting batch. */
const delayedWriteBytesMax = 256 * 1024;

interface Batch {
  readonly writes: Map<string, Uint8Array | undefined>;
  bytes: number;
  /** Log index of the last entry whose writes are in this batch. */
  applied: LogIndex;
  control: SealConfigRecord | undefined;
  /** State digest at the applied index, if known. */
  digest: Uint8Array | undefined;
  mustSync: boolean;
  /** Callbacks to run after the batch is written and, if `mustSync` is set, synced. */
  readonly done: (() => void)[];
}

export interface WriteQueueOptions {
  readonly database: Pick<ActiveDatabase, 'write' | 'sync'>;
  readonly applied: LogIndex;
  /** Called once, on the first write failure. No further writes are made or acknowledged. */
  readonly onFatal: (error: unknown) => void;
  /**
   * Called instead of `onFatal` if a write fails because a compaction has found a corrupt file. The queue then discards
   * all writes until the database is replaced, so the callback must durably mark the state as corrupt.
   */
  readonly onCorruption: (reason: string) => void;
  /** Called when a full queue has drained to half its capacity. */
  readonly onCaughtUp: () => void;
}

/**
 * Writes applied entries to the database in order. One batch is in flight at a time, and later writes are merged into
 * the next. Each batch includes its applied index, so the database is always at an entry boundary.
 *
 * A small batch waits for more entries unless a caller waits for it. Readers see queued writes, and the Raft log
 * restores them after a crash.
 */
export class WriteQueue {
  readonly #options: WriteQueueOptions;
  /** Undefined while writes are discarded; see `onCorruption`. */
  #database: WriteQueueOptions['database'] | undefined;
  #applied: LogIndex;
  /** Highest index known to be durable. */
  #synced: LogIndex;
  #next: Batch | undefined;
  #inFlight: Batch | undefined;
  #delay: NodeJS.Timeout | undefined;
  #isFull = false;
  #failure: unknown;

  constructor(options: WriteQueueOptions) {
    this.#options = options;
    this.#database = options.database;
    this.#applied = options.applied;
    this.#synced = LogIndex(0);
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  get pendingBytes(): number {
    return (this.#next?.bytes ?? 0) + (this.#inFlight?.bytes ?? 0);
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether the next writes join a batch that already exists. */
  get hasWaitingBatch(): boolean {
    return this.#next !== undefined;
  }

  /** Whether all queued writes have reached the database. */
  get isIdle(): boolean {
    return this.#next === undefined && this.#inFlight === undefined;
  }

  /** Permanently stops the queue and reports the error to `onFatal`. */
  fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#options.onFatal(error);
  }

  /** Queues an entry's writes and the resulting state digest, if known. */
  add(applied: LogIndex, writes: EncodedWriteBatch, digest: Uint8Array | undefined): void {
    this.#applied = applied;
    const batch = this.#nextBatch();
    batch.digest = digest;
    for (const [fullKey, stored] of writes) {
      const before = batch.writes.get(fullKey);
      batch.bytes += fullKey.length + (stored?.length ?? 0) - (before?.length ?? 0);
      batch.writes.set(fullKey, stored);
    }
    if (this.pendingBytes > writeQueueBytesMax) this.#isFull = true;
    this.#start();
  }

  /** Queues a synced write of the record that holds the seal configuration and keyring. */
  addControl(control: SealConfigRecord): void {
    const batch = this.#nextBatch();
    batch.control = control;
    batch.mustSync = true;
    this.#start();
  }

  /** Returns the latest queued write to a key, if any. */
  pending(fullKey: string): { readonly stored: Uint8Array | undefined } | undefined {
    for (const batch of [this.#next, this.#inFlight]) {
      if (batch?.writes.has(fullKey)) return { stored: batch.writes.get(fullKey) };
    }
    return undefined;
  }

  /** Returns the queued writes under a prefix: true for a put, false for a deletion. */
  pendingUnder(prefix: string): ReadonlyMap<string, boolean> {
    const found = new Map<string, boolean>();
    for (const batch of [this.#inFlight, this.#next]) {
      if (batch === undefined) continue;
      for (const [fullKey, stored] of batch.writes) {
        if (fullKey.startsWith(prefix)) found.set(fullKey, stored !== undefined);
      }
    }
    return found;
  }

  /** Resolves once the database has everything that was added before the call. */
  flush(): Promise<void> {
    const last = this.#next ?? this.#inFlight;
    if (last === undefined) return Promise.resolve();
    return new Promise((resolve) => {
      last.done.push(resolve);
      this.#start();
    });
  }

  /**
   * Resolves with the applied index once everything up to it is durable, or with a lower one if writes are discarded.
   */
  sync(): Promise<LogIndex> {
    const index = this.#applied;
    if (index === this.#synced) return this.flush().then(() => index);
    return new Promise((resolve) => {
      const batch = this.#nextBatch();
      batch.mustSync = true;
      batch.done.push(() => resolve(LogIndex(Math.min(index, this.#synced))));
      this.#start();
    });
  }

  /** Switches to another database whose state is at index `applied`. The queue must be idle. */
  replace(next: Pick<WriteQueueOptions, 'database' | 'applied'>): void {
    assert(this.isIdle, 'the write queue must be idle when the database is replaced');
    this.#database = next.database;
    this.#applied = next.applied;
    this.#synced = next.applied;
  }

  #nextBatch(): Batch {
    this.#next ??= {
      writes: new Map(),
      bytes: 0,
      applied: this.#applied,
      control: undefined,
      digest: undefined,
      mustSync: false,
      done: [],
    };
    this.#next.applied = this.#applied;
    return this.#next;
  }

  #start(): void {
    const batch = this.#next;
    if (batch === undefined) return;
    if (batch.mustSync || batch.done.length > 0 || batch.bytes > delayedWriteBytesMax) this.#startNow();
    else this.#delay ??= setTimeout(() => void this.flush(), stateWriteDelayMs);
  }

  #startNow(): void {
    if (this.#inFlight !== undefined || this.#failure !== undefined || this.#next === undefined) return;
    clearTimeout(this.#delay);
    this.#delay = undefined;
    const batch = this.#next;
    this.#next = undefined;
    this.#inFlight = batch;
    this.#write(batch).then(
      () => this.#finish(batch),
      // After a failed write or sync, the contents of the files are unknown, so stop permanently.
      (error: unknown) => this.fail(error),
    );
  }

  async #write({ writes, control, digest, applied, mustSync }: Batch): Promise<void> {
    if (this.#database === undefined) return;
    // Readers of the queue never ask for these keys, which are outside every mount.
    if (control !== undefined) writes.set(sealConfigStorageKey, sealConfigRecordCodec.encode(control));
    if (digest !== undefined) writes.set(stateDigestStorageKey, digestRecordCodec.encode({ digest, index: applied }));
    writes.set(appliedIndexStorageKey, appliedIndexRecordCodec.encode(applied));
    try {
      await this.#database.write(writes);
      if (!mustSync) return;
      await this.#database.sync();
      this.#synced = applied;
    } catch (error) {
      if (!isCorruptionError(error)) throw error;
      this.#options.onCorruption(error.message);
      this.#database = undefined;
    }
  }

  #finish(batch: Batch): void {
    this.#inFlight = undefined;
    this.#start();
    for (const done of batch.done) done();
    if (this.#isFull && this.pendingBytes <= writeQueueBytesMax / 2) {
      this.#isFull = false;
      this.#options.onCaughtUp();
    }
  }
}
