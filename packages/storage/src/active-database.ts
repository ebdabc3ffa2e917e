import { constants } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import type { ActiveDatabaseCalls } from './active-database-main.ts';
import { ListCache } from './list-cache.ts';
import {
  type CompactionScope,
  type DatabaseFiles,
  type EncodedWriteBatch,
  type ListRequest,
  StateDatabase,
} from './state-database.ts';
import { batchMarkerStorageKey, batchMarkerStorageKeyPrefix } from './state-key.ts';
import { StorageThread } from './storage-thread.ts';

const syncedFileName = 'SYNCED';

/**
 * The database that holds a node's state, for use on the main thread.
 *
 * A second thread opens and closes the database, and lists its keys. Those calls of the binding are synchronous, and
 * their time has no bound: one step of a list skips any number of deleted keys.
 */
export class ActiveDatabase {
  readonly path: string;
  readonly #thread: StorageThread<ActiveDatabaseCalls>;
  readonly #handle: StateDatabase;
  readonly #lists = new Set<Promise<unknown>>();
  readonly #results = new ListCache();
  #compaction: Promise<void> | undefined;
  #batchNumber: number;

  private constructor(path: string, thread: StorageThread<ActiveDatabaseCalls>, batchNumber: number) {
    this.path = path;
    this.#thread = thread;
    this.#handle = new StateDatabase(path);
    this.#batchNumber = batchNumber;
  }

  /** Opens an existing database. Throws the errors of `StateDatabase`, or `corrupt` if it has lost a batch. */
  static async open(path: string): Promise<ActiveDatabase> {
    const thread = new StorageThread<ActiveDatabaseCalls>(new URL('./active-database-main.ts', import.meta.url));
    try {
      // List the files first, because RocksDB may begin to write new ones as soon as it is open.
      const names = await readdir(path);
      await thread.call('open', path);
      const batchNumber = await readBatchNumber({ listKeys: (range) => thread.call('listKeys', range) });
      if (batchNumber === undefined) throw createLostWritesError(path);
      await removeOrphanedBlobFiles(path, names);
      return new ActiveDatabase(path, thread, batchNumber);
    } catch (error) {
      await thread.call('close', undefined).catch(() => undefined);
      await thread.stop();
      throw error;
    }
  }

  get(key: string): Uint8Array | undefined {
    return this.#handle.get(key);
  }

  /** Lists keys in byte order. The result may reflect a write that is in flight, but none that starts later. */
  async listKeys(range: ListRequest): Promise<readonly string[]> {
    this.#thread.throwIfStopped();
    return await this.#results.list(range, () => {
      const list = this.#thread.call('listKeys', range).finally(() => this.#lists.delete(list));
      this.#lists.add(list);
      return list;
    });
  }

  /** Applies a batch atomically. It is not durable until `sync`. Wait for one write before starting the next. */
  async write(writes: EncodedWriteBatch): Promise<void> {
    this.#results.suspend();
    // Earlier lists must not see this batch, but it need not wait for their results.
    if (this.#lists.size > 0) await this.#thread.call('awaitSnapshots', undefined);
    // A node that cannot list keys must stop, and a failed write stops it.
    this.#thread.throwIfStopped();
    await this.#handle.write(this.#addBatchMarker(writes));
    this.#batchNumber++;
    this.#results.resume();
  }

  /** Makes all writes durable. See also `readSyncedBatchNumber`. */
  async sync(): Promise<void> {
    const number = String(this.#batchNumber).padStart(16, '0');
    await this.#handle.sync();
    const options = { flag: constants.O_WRONLY | constants.O_CREAT, mode: 0o600 };
    // The writes are durable, so a failure here, such as a lack of file descriptors, must not stop the node.
    await writeFile(join(this.path, syncedFileName), number, options).catch(() => undefined);
  }

  describeFiles(): DatabaseFiles {
    return this.#handle.describeFiles();
  }

  /** Compacts the database while reads and writes continue. Wait for one compaction before starting the next. */
  compact(scope: CompactionScope): Promise<void> {
    this.#compaction = this.#handle.compact(scope);
    return this.#compaction;
  }

  /** Closes the database, or deletes it. All other handles must be closed. */
  async close(action: 'close' | 'destroy' = 'close'): Promise<void> {
    await Promise.allSettled([...this.#lists, this.#compaction]);
    await this.#handle.close();
    try {
      await this.#thread.call(action, undefined);
    } finally {
      await this.#thread.stop();
    }
  }

  *#addBatchMarker(writes: EncodedWriteBatch): Iterable<readonly [string, Uint8Array | undefined]> {
    yield* writes;
    yield [batchMarkerStorageKey(this.#batchNumber), undefined];
    yield [batchMarkerStorageKey(this.#batchNumber + 1), new Uint8Array(0)];
  }
}

/** RocksDB never deletes the unfinished blob file of a compaction that a stop or a crash has interrupted. */
async function removeOrphanedBlobFiles(path: string, names: readonly string[]): Promise<void> {
  await using database = new StateDatabase(path);
  for (const name of database.selectOrphanedBlobFiles(names)) await rm(join(path, name), { force: true });
}

/**
 * Returns the number of the last batch, or undefined if an earlier batch is missing.
 *
 * RocksDB does not notice a write-ahead log or manifest that has lost whole records at its end. It replays the next log
 * on top, and the keys of the lost batches keep their old values. Each batch therefore deletes the previous batch's
 * marker and adds its own. If batches are missing, the marker before them remains beside the last one.
 */
export async function readBatchNumber(database: Pick<StateDatabase, 'listKeys'>): Promise<number | undefined> {
  const [marker, other] = await database.listKeys({ prefix: batchMarkerStorageKeyPrefix, limit: 2 });
  return marker === undefined || other !== undefined
    ? undefined
    : Number(marker.slice(batchMarkerStorageKeyPrefix.length));
}

/**
 * Returns a batch number that the database has synced, or 0. RocksDB takes a corrupt record in its write-ahead log or
 * manifest for a torn write, and silently opens with an earlier state. This number reveals that.
 * Its file is not synced, because an older or missing number is also true.
 */
export async function readSyncedBatchNumber(path: string): Promise<number> {
  try {
    return Number(await readFile(join(path, syncedFileName), 'utf8')) || 0;
  } catch (error) {
    if (isMissingFileError(error)) return 0;
    throw error;
  }
}

export function createLostWritesError(path: string): LockstepError {
  return new LockstepError('corrupt', `state: the database in ${path} has lost writes`);
}
