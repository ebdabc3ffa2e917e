import { setImmediate } from 'node:timers/promises';
import { type Key, RocksDatabase, type RocksDatabaseOptions, Transaction } from '@harperfast/rocksdb-js';
import { assert, getErrorCode, LockstepError } from '@lockstep/contract/errors';
import type { KeyRange } from '@lockstep/contract/state';
import { databaseKeyBytesMax, databaseSliceMs, rangeEndBytesMax } from './limits.ts';
import { ListScheduler } from './list-scheduler.ts';

/**
 * Size of a RocksDB write buffer; up to two are in memory. Larger buffers mean fewer table files but slower recovery.
 */
export const databaseWriteBufferBytes: number = 16 * 1024 * 1024;
/** Values of this size or more are in blob files, so that most compactions need not copy them. */
const databaseBlobBytesMin = 2 * 1024;
/** Size of RocksDB's block cache, which contains ciphertext. The databases of a process share it. */
const databaseBlockCacheBytes = 32 * 1024 * 1024;
/** Size at which RocksDB rotates its diagnostic log, the file LOG. It keeps five files. */
const databaseInfoLogBytes = 1 * 1024 * 1024;

/** Writes to store. Each key includes its mount prefix, and each value is encoded. An undefined value is a deletion. */
export type EncodedWriteBatch = ReadonlyMap<string, Uint8Array | undefined>;

export type StoredRecord = readonly [key: string, value: Uint8Array];

export interface ListRequest extends KeyRange {
  /** Identifies the client. Lists with different keys take turns. */
  readonly turnKey?: string;
}

/** The files of a database. Sizes are in bytes. */
export interface DatabaseFiles {
  readonly tableBytes: number;
  /** Oldest first. A deleted or overwritten value counts as live until a compaction has dropped its key. */
  readonly blobFiles: readonly BlobFile[];
}

interface BlobFile {
  readonly number: number;
  readonly liveBytes: number;
  readonly garbageBytes: number;
}

/**
 * The blob files whose live values a compaction copies to new files, so that it can delete them. Every compaction also
 * deletes the blob files that have no live value.
 */
export type CompactionScope = 'oldest-blobs' | 'all-blobs';

/**
 * - `read-write`: writes go through the write-ahead log.
 * - `bulk-load`: writes skip the write-ahead log, and are durable once `close` has resolved.
 * - `read-only`: opening changes no file.
 */
export type DatabaseMode = 'read-write' | 'bulk-load' | 'read-only';

/**
 * One thread's handle of a RocksDB database. This is the only module that uses the binding. All handles of a directory
 * in one process share one database, which closes with the last of them. Only one handle may write.
 *
 * RocksDB verifies a checksum in every read. All methods throw a `LockstepError`: `corrupt` if a file is corrupt or
 * missing, `failed-precondition` if another process has the database open, and otherwise `internal`.
 */
export class StateDatabase implements AsyncDisposable {
  readonly #rocks: RocksDatabase;
  readonly #snapshots = new Set<DatabaseSnapshot>();
  readonly #scheduler = new ListScheduler();

  /** Opens or creates a database. For the first handle, this blocks the thread while RocksDB recovers its files. */
  constructor(path: string, mode: DatabaseMode = 'read-write') {
    RocksDatabase.config({
      blockCacheSize: databaseBlockCacheBytes,
      // The default flushes at exit, which would write after a failed write and wait for a hung disk.
      shutdownOnExit: false,
      // A single writer needs neither more threads nor a table of locks.
      commitThreads: 1,
      occValidation: 'serial',
    });
    const options = { ...databaseOptions, disableWAL: mode === 'bulk-load', readOnly: mode === 'read-only' };
    this.#rocks = callBinding(() => RocksDatabase.open(path, options));
  }

  get(key: string): Uint8Array | undefined {
    return getValue(this.#rocks, key);
  }

  /** Returns the current contents, which later writes do not change. The caller must close the snapshot. */
  snapshot(): DatabaseSnapshot {
    const snapshot = new DatabaseSnapshot(this.#rocks, this.#scheduler, () => this.#snapshots.delete(snapshot));
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  /** Lists keys as of the call. See `DatabaseSnapshot.listKeys`. */
  async listKeys(range: ListRequest): Promise<readonly string[]> {
    await using snapshot = this.snapshot();
    return await snapshot.listKeys(range);
  }

  /** Applies a batch atomically. It is not durable until `sync`. Wait for one write before starting the next. */
  async write(writes: Iterable<readonly [key: string, value: Uint8Array | undefined]>): Promise<void> {
    try {
      const transaction = new Transaction(this.#rocks.store, { disableSnapshot: true });
      const slice = new TimeSlice();
      for (const [key, value] of writes) {
        assert(isStorable(key), `a database key has at most ${databaseKeyBytesMax} bytes`);
        if (value === undefined) transaction.removeSync(key);
        else transaction.putSync(key, value);
        if (slice.isOver) await slice.yield();
      }
      await transaction.commit();
    } catch (error) {
      throw translateError(error);
    }
  }

  /** Makes all completed writes durable. */
  async sync(): Promise<void> {
    await this.#rocks.syncWal().catch((error: unknown) => {
      throw translateError(error);
    });
  }

  /** Estimates the size of the records from the files. Overwritten values may count, and the write buffers do not. */
  estimateBytes(): number {
    const read = (name: string): number => callBinding(() => this.#rocks.getDBIntProperty(`rocksdb.${name}`)) ?? 0;
    return read('live-sst-files-size') + read('live-blob-file-size') - read('live-blob-file-garbage-size');
  }

  describeFiles(): DatabaseFiles {
    const tableBytes = callBinding(() => this.#rocks.getDBIntProperty('rocksdb.live-sst-files-size')) ?? 0;
    const description = callBinding(() => this.#rocks.getDBProperty('rocksdb.sstables')) ?? '';
    const blobFiles = [...description.matchAll(blobFilePattern)].map(([, number, total, garbage]) => ({
      number: Number(number),
      liveBytes: Number(total) - Number(garbage),
      garbageBytes: Number(garbage),
    }));
    return { tableBytes, blobFiles };
  }

  /** Returns those of the given file names that are blob files and not part of the database. */
  selectOrphanedBlobFiles(names: readonly string[]): readonly string[] {
    const live = new Set(this.describeFiles().blobFiles.map(({ number }) => number));
    // The description is meant for people. If its format changes, live files must not look orphaned.
    if (live.size !== callBinding(() => this.#rocks.getDBIntProperty('rocksdb.num-blob-files'))) return [];
    return names.filter((name) => /^\d+\.blob$/.test(name) && !live.has(Number.parseInt(name, 10)));
  }

  /** Flushes the write buffer, and merges all tables into the last level. It runs on a thread of the pool. */
  async compact(scope: CompactionScope): Promise<void> {
    await this.#rocks.compact({ bottommost: scope === 'all-blobs' }).catch((error: unknown) => {
      throw translateError(error);
    });
  }

  /** Closes the handle and its snapshots. The last handle blocks the thread while it flushes the write buffer. */
  async close(): Promise<void> {
    await Promise.all([...this.#snapshots].map((snapshot) => snapshot.close()));
    callBinding(() => this.#rocks.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Closes the database and deletes its files, even after a failed write. No other handle may be open. */
  async destroy(): Promise<void> {
    await Promise.all([...this.#snapshots].map((snapshot) => snapshot.close()));
    callBinding(() => this.#rocks.destroy());
  }
}

/** The contents of a database at one time. While it is open, overwritten and deleted values stay on disk. */
export class DatabaseSnapshot implements AsyncDisposable {
  /** The binding offers snapshots only through transactions. This one never writes. */
  readonly #transaction: Transaction;
  readonly #scheduler: ListScheduler;
  readonly #onClosed: () => void;
  readonly #lists = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  /** Use `StateDatabase.snapshot`. */
  constructor(rocks: RocksDatabase, scheduler: ListScheduler, onClosed: () => void) {
    this.#transaction = callBinding(() => new Transaction(rocks.store));
    this.#scheduler = scheduler;
    this.#onClosed = onClosed;
    // The first read takes the snapshot. This key sorts before all others, so the read touches no file.
    this.get('\0');
  }

  get(key: string): Uint8Array | undefined {
    return getValue(this.#transaction, key);
  }

  /**
   * Lists keys in byte order. Lists take turns and yield to the event loop, except while RocksDB skips consecutive
   * deleted keys. Also throws the errors of `ListScheduler.run`.
   */
  listKeys(range: ListRequest): Promise<readonly string[]> {
    const list = this.#listKeys(range).finally(() => this.#lists.delete(list));
    this.#lists.add(list);
    return list;
  }

  /**
   * Yields the records under `prefix` that follow `afterKey`. The next step of the scan overwrites a value, and so
   * does any other read in this thread. Copy or use it at once.
   */
  *scanRecords({ prefix, afterKey }: { readonly prefix: string; readonly afterKey: string }): Generator<StoredRecord> {
    try {
      const range = { ...getBounds(prefix, afterKey), exclusiveStart: true };
      const found: Iterable<{ readonly key: string; readonly value: Buffer }> = this.#transaction.getRange(range);
      for (const { key, value } of found) yield [key, value];
    } catch (error) {
      throw translateError(error);
    }
  }

  /** Releases the snapshot once its lists have ended. May be called again. */
  close(): Promise<void> {
    this.#closing ??= Promise.allSettled(this.#lists).then(() => {
      this.#onClosed();
      return callBinding(() => this.#transaction.abort());
    });
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #listKeys(range: ListRequest): Promise<readonly string[]> {
    const keys: string[] = [];
    for (;;) {
      const isComplete = await this.#scheduler.run(range.turnKey, () => callBinding(() => this.#addKeys(range, keys)));
      if (isComplete) return keys;
    }
  }

  /** Continues the list in `keys` for one time slice. Returns whether it is complete. */
  #addKeys({ prefix, from = prefix, limit }: KeyRange, keys: string[]): boolean {
    const slice = new TimeSlice();
    const last = keys.at(-1);
    const bounds = getBounds(prefix, last === undefined ? from : `${last}\0`);
    const range = { ...bounds, limit: limit - keys.length, values: false, fillCache: true };
    const found: Iterable<{ readonly key: string }> = this.#transaction.getRange(range);
    for (const { key } of found) {
      if (!key.startsWith(prefix)) break;
      keys.push(key);
      if (slice.isOver) return keys.length === limit;
    }
    return true;
  }
}

/** Divides synchronous work, so that the event loop runs in between. */
class TimeSlice {
  #endMs = performance.now() + databaseSliceMs;

  get isOver(): boolean {
    return performance.now() > this.#endMs;
  }

  async yield(): Promise<void> {
    await setImmediate();
    this.#endMs = performance.now() + databaseSliceMs;
  }
}

/** Matches a blob file in the property `rocksdb.sstables`. */
const blobFilePattern = /^blob_file_number: (\d+) .* total_blob_bytes: (\d+) .* garbage_blob_bytes: (\d+)/gm;

const databaseOptions: RocksDatabaseOptions = {
  encoding: 'binary',
  // Keys are UTF-8. The binding's own encodings escape some bytes, or allocate a buffer for each key.
  keyEncoder: {
    writeKey: (key: Key, target, start) => {
      if (typeof key === 'string') return start + target.write(key, start);
      assert(Buffer.isBuffer(key), 'a key is a string or a buffer');
      return start + key.copy(target, start);
    },
    readKey: (source, start, end) => source.toString('utf8', start, end),
  },
  // Only range reads decode. Without a decoder, the binding allocates an `ArrayBuffer` for each value.
  decoder: { decode: (source, options) => source.subarray(0, options?.end) },
  // Encrypted values do not compress.
  compression: 'none',
  minBlobSize: databaseBlobBytesMin,
  writeBufferSize: databaseWriteBufferBytes,
  maxWriteBufferNumber: 2,
  // The default retains flushed write buffers to detect conflicts between writers. 0 would select that default.
  maxWriteBufferSizeToMaintain: 1,
  parallelismThreads: 1,
  // Log warnings and errors.
  infoLogLevel: 2,
  maxLogFileSize: databaseInfoLogBytes,
};

function getValue(source: RocksDatabase | Transaction, key: string): Uint8Array | undefined {
  if (!isStorable(key)) return undefined;
  const value = callBinding(() => source.getBinarySync(key));
  assert(typeof value !== 'number', 'only a read with an expected version returns a number');
  return value;
}

function isStorable(key: string): boolean {
  return key.length * 3 <= databaseKeyBytesMax || Buffer.byteLength(key) <= databaseKeyBytesMax;
}

/**
 * Returns bounds that fit in the binding's key buffer together. Shortening the start changes no result, because no
 * stored key is that long. Shortening the end admits keys that follow the prefix, at which the caller must stop.
 */
function getBounds(prefix: string, from: string): { readonly start: Buffer; readonly end: Buffer } {
  const first = Buffer.from(prefix);
  const given = Buffer.from(from);
  return {
    start: (given.compare(first) > 0 ? given : first).subarray(0, databaseKeyBytesMax + 1),
    // The byte 0xff never occurs in UTF-8.
    end: Buffer.concat([first.subarray(0, rangeEndBytesMax - 1), Buffer.of(0xff)]),
  };
}

function callBinding<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw translateError(error);
  }
}

/** Classifies an error by RocksDB's status text, because most of the binding's errors have no code. */
function translateError(cause: unknown): unknown {
  if (!(cause instanceof Error) || cause instanceof LockstepError) return cause;
  const isLocked = getErrorCode(cause) === 'ERR_DATABASE_LOCKED';
  const code = corruptionPattern.test(cause.message) ? 'corrupt' : isLocked ? 'failed-precondition' : 'internal';
  return new LockstepError(code, `state: ${cause.message}`, { cause });
}

/** Matches a failed check, a missing file, and an OPTIONS file that was read but is invalid. */
const corruptionPattern = /\bCorruption: |No such file or directory|^Failed to load persisted (?!.*IO error)/;

/** Returns whether an error of this package means that the stored data is corrupt. */
export function isCorruptionError(error: unknown): error is LockstepError {
  return error instanceof LockstepError && error.code === 'corrupt';
}
