import { assert, LockstepError } from '@lockstep/contract/errors';
import { Level } from 'level';
import type { DriveCacheFlush } from './drive-cache.ts';
import { getRootCauseMessage, isLevelDbCorruption } from './leveldb-error.ts';

/**
 * Size of LevelDB's block cache. It is small because recent entries are kept in memory, and other reads are rare and
 * sequential.
 */
const levelDbBlockCacheBytes = 4 * 1024 * 1024;
/**
 * Size of a LevelDB table block, the unit of reading. LevelDB's default suffices because the log is read sequentially.
 */
const levelDbBlockBytes = 4096;
/** Records read per LevelDB iterator call. Balances the cost of thread switches against reading too far ahead. */
const logRecordsPerRead = 64;
const logBytesPerRead = 1024 * 1024;

/**
 * The log's LevelDB database.
 *
 * Invariant: a scan and a write never overlap. A scan holds a LevelDB snapshot. If a snapshot is older than a write,
 * LevelDB 1.20 can later return an overwritten or deleted value (google/leveldb issue 320). No other method takes a
 * snapshot, so do not expose LevelDB's `get`, `getMany`, iterators or snapshots. See docs/design/consensus.md.
 */
export class LogDatabase {
  readonly #level: Level<Uint8Array, Uint8Array>;
  readonly #flushDriveCache: DriveCacheFlush;
  #openScans = 0;
  #writesInFlight = 0;

  private constructor(level: Level<Uint8Array, Uint8Array>, flushDriveCache: DriveCacheFlush) {
    this.#level = level;
    this.#flushDriveCache = flushDriveCache;
  }

  /**
   * Opens the database, and creates it if the directory has none.
   *
   * @throws {LockstepError} `corrupt`, or `failed-precondition` if the database is already open.
   */
  static async open(
    directory: string,
    writeBufferBytes: number,
    flushDriveCache: DriveCacheFlush,
  ): Promise<LogDatabase> {
    const level = new Level<Uint8Array, Uint8Array>(directory, {
      keyEncoding: 'view',
      valueEncoding: 'view',
      // Encrypted entries do not compress, and the startup integrity check cannot read compressed blocks.
      compression: false,
      writeBufferSize: writeBufferBytes,
      cacheSize: levelDbBlockCacheBytes,
      blockSize: levelDbBlockBytes,
    });
    try {
      await level.open();
      // LevelDB has synced the entries that it recovered, and the node will acknowledge them.
      await flushDriveCache?.();
    } catch (cause) {
      await level.close();
      const code = isLevelDbCorruption(cause) ? 'corrupt' : 'failed-precondition';
      const isLocked = cause instanceof Error && Object(cause.cause).code === 'LEVEL_LOCKED';
      const reason = `${getRootCauseMessage(cause)}${isLocked ? '; if the node is running, stop it' : ''}`;
      throw new LockstepError(code, `log in ${directory} can't be opened: ${reason}`, { cause });
    }
    return new LogDatabase(level, flushDriveCache);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#level.getSync(key);
  }

  /** Yields the records of a range in pages. The caller must end its loop before the next write starts. */
  async *scan({
    pageRecordsMax = logRecordsPerRead,
    ...range
  }: ScanOptions): AsyncGenerator<readonly (readonly [key: Uint8Array, value: Uint8Array])[]> {
    assert(this.#writesInFlight === 0, 'the log must not be scanned during a write');
    const iterator = this.#level.iterator({ ...range, highWaterMarkBytes: logBytesPerRead });
    this.#openScans++;
    try {
      for (;;) {
        const page = await iterator.nextv(pageRecordsMax);
        if (page.length === 0) return;
        yield page;
      }
    } finally {
      await iterator.close();
      this.#openScans--;
    }
  }

  batch(): WriteBatch {
    const operations = this.#level.batch();
    const batch: WriteBatch = {
      put: (key, value) => {
        operations.put(key, value);
        return batch;
      },
      del: (key) => void operations.del(key),
      write: async (options) => {
        assert(this.#openScans === 0, 'the log must not be written during a scan');
        this.#writesInFlight++;
        try {
          await operations.write(options);
          if (options.sync && this.#flushDriveCache !== undefined) await this.#flushDriveCache();
        } finally {
          this.#writesInFlight--;
        }
      },
    };
    return batch;
  }

  /** Returns the approximate size on disk of the keys in [from, until), in bytes. */
  approximateSize(from: Uint8Array, until: Uint8Array): Promise<number> {
    assert(supportsCompaction(this.#level), 'level uses LevelDB');
    return this.#level.approximateSize(from, until);
  }

  /** Runs a LevelDB compaction. It takes no snapshot and changes no value, so it may overlap scans and writes. */
  compactRange(from: Uint8Array, until: Uint8Array): Promise<void> {
    assert(supportsCompaction(this.#level), 'level uses LevelDB');
    return this.#level.compactRange(from, until);
  }

  close(): Promise<void> {
    return this.#level.close();
  }
}

interface ScanOptions {
  readonly pageRecordsMax?: number;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** Changes that are written atomically. The batch copies each key and value at once. */
export interface WriteBatch {
  readonly put: (key: Uint8Array, value: Uint8Array) => WriteBatch;
  readonly del: (key: Uint8Array) => void;
  readonly write: (options: { readonly sync: boolean }) => Promise<void>;
}

/** Checks that the database has LevelDB's compaction methods. The type definitions of `level` omit them. */
function supportsCompaction(level: object): level is Pick<LogDatabase, 'approximateSize' | 'compactRange'> {
  return 'compactRange' in level && 'approximateSize' in level;
}
