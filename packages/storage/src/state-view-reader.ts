import { createHash, type Hash } from 'node:crypto';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { type DigestKeys, DigestVerifier } from './digest-verifier.ts';
import { viewBlockBytes, viewBlockRecordsMax, viewBlocksPerIteratorMax } from './limits.ts';
import {
  encodeSnapshotHeader,
  encodeSnapshotRecords,
  encodeSnapshotTrailer,
  formatSnapshotId,
  type SnapshotHeader,
} from './snapshot-file.ts';
import { openDatabase, readStateMetadata, type StateDatabase } from './state-directory.ts';
import { stateStorageKeyPrefix } from './state-key.ts';

/** Consecutive bytes of a snapshot file. */
export interface SnapshotBlock {
  readonly offset: number;
  readonly data: Uint8Array;
  /** Set if the file ends with these bytes. The data has then been verified, unless the node is sealed. */
  readonly end: SnapshotSummary | undefined;
}

export interface SnapshotSummary {
  /** The index and the file's hash; see `formatSnapshotId`. */
  readonly id: string;
  readonly bytes: number;
  readonly records: number;
}

type LevelSnapshot = ReturnType<StateDatabase['snapshot']>;

type StoredRecord = readonly [string, Uint8Array];

/** An open iterator, whose next record follows `afterKey`. */
interface Cursor {
  readonly iterator: { nextv(size: number): Promise<readonly StoredRecord[]>; close(): Promise<void> };
  readonly afterKey: string;
  /** Number of blocks that the iterator has read. */
  readonly blocks: number;
}

/** Sorts after every state key. */
const keyLimit = `${stateStorageKeyPrefix.slice(0, -1)}0`;

/**
 * Encodes a LevelDB snapshot as a snapshot file, one block at a time. Runs in the thread of a `StateView`.
 *
 * The first read of a block adds it to the file's hash and the state digest. The reader remembers where each block
 * begins, so that it can encode the same bytes again for a transfer that resumes.
 */
export class StateViewReader {
  readonly header: SnapshotHeader;
  readonly #database: StateDatabase;
  readonly #snapshot: LevelSnapshot;
  readonly #head: Buffer;
  readonly #hash: Hash;
  /** The offset of each block of records, and the key that precedes it. The last block has not been read yet. */
  readonly #starts: { readonly offset: number; readonly afterKey: string }[];
  #verifier = new DigestVerifier(undefined);
  #cursor: Cursor | undefined;
  #records = 0;
  #trailer: SnapshotBlock | undefined;

  private constructor(database: StateDatabase, snapshot: LevelSnapshot, header: SnapshotHeader) {
    this.header = header;
    this.#database = database;
    this.#snapshot = snapshot;
    this.#head = encodeSnapshotHeader(header);
    this.#hash = createHash('sha256').update(this.#head);
    this.#starts = [{ offset: this.#head.length, afterKey: stateStorageKeyPrefix }];
  }

  /** Opens a database that the main thread has open, and takes a LevelDB snapshot. */
  static async open(path: string, clusterId: string): Promise<StateViewReader> {
    const database = await openDatabase(path, { isShared: true });
    try {
      const snapshot = database.snapshot();
      const metadata = await readStateMetadata(database, clusterId, snapshot);
      assert(metadata !== undefined, 'an open state has metadata');
      const { applied, control, restored, digest } = metadata;
      return new StateViewReader(database, snapshot, { clusterId, applied, control, restored, digest });
    } catch (error) {
      await database.close();
      throw error;
    }
  }

  /** Estimates the file's size from LevelDB's tables. Overwritten values count, and the write buffers do not. */
  estimateBytes(): Promise<number> {
    return estimateTableBytes(this.#database);
  }

  /** Verifies the records with `keys`. Call before the first read. */
  useKeys(keys: DigestKeys | undefined): void {
    this.#verifier = new DigestVerifier(keys);
  }

  dropKeys(): void {
    this.#verifier.dropKeys();
  }

  /**
   * Returns the block that contains `offset`.
   *
   * @throws {LockstepError} `corrupt` if the data is corrupt, or `invalid-input` if `offset` skips unread bytes.
   */
  async read(offset: number): Promise<SnapshotBlock> {
    const start = this.#starts.findLast((candidate) => candidate.offset <= offset);
    if (start === undefined) return { offset: 0, data: this.#head, end: undefined };
    const isUnread = start === this.#starts.at(-1);
    if (isUnread && this.#trailer !== undefined) return this.#trailer;
    if (isUnread && offset > start.offset)
      throw new LockstepError('invalid-input', `snapshot offset ${offset} is past the ${start.offset} bytes sent`);
    const records = await this.#readRecords(start.afterKey);
    const last = records.at(-1);
    if (last === undefined) return this.#finish(start.offset);
    const data = encodeSnapshotRecords(records);
    if (isUnread) {
      for (const [fullKey, value] of records) this.#verifier.add(fullKey, value);
      this.#hash.update(data);
      this.#records += records.length;
      this.#starts.push({ offset: start.offset + data.length, afterKey: last[0] });
    }
    return { offset: start.offset, data, end: undefined };
  }

  async close(): Promise<void> {
    this.dropKeys();
    await this.#database.close();
  }

  /** Continues with the previous block's iterator if possible; see `viewBlocksPerIteratorMax`. */
  async #readRecords(afterKey: string): Promise<readonly StoredRecord[]> {
    const previous = this.#cursor;
    this.#cursor = undefined;
    const isReusable = previous?.afterKey === afterKey && previous.blocks < viewBlocksPerIteratorMax;
    if (!isReusable) await previous?.iterator.close();
    const range = { gt: afterKey, lt: keyLimit, snapshot: this.#snapshot };
    const { iterator, blocks } = isReusable
      ? previous
      : {
          iterator: this.#database.iterator({ ...range, highWaterMarkBytes: viewBlockBytes, fillCache: false }),
          blocks: 0,
        };
    // If this fails, the view closes the database and thereby the iterator.
    const records = await iterator.nextv(viewBlockRecordsMax);
    const last = records.at(-1);
    if (last === undefined || this.#cursor !== undefined) await iterator.close();
    else this.#cursor = { iterator, afterKey: last[0], blocks: blocks + 1 };
    return records;
  }

  #finish(offset: number): SnapshotBlock {
    const { applied, digest } = this.header;
    if (digest !== undefined && this.#verifier.digest?.equals(digest) === false)
      throw new LockstepError('corrupt', `at entry ${applied} the data on disk differs from what was written`);
    this.dropKeys();
    const { data, hash } = encodeSnapshotTrailer(this.#records, this.#hash);
    const end = { id: formatSnapshotId(applied, hash), bytes: offset + data.length, records: this.#records };
    this.#trailer = { offset, data, end };
    return this.#trailer;
  }
}

async function estimateTableBytes(database: StateDatabase): Promise<number> {
  // The types of `level` omit the methods that only its Node.js implementation has.
  assert('approximateSize' in database && typeof database.approximateSize === 'function', 'LevelDB estimates sizes');
  return Number(await database.approximateSize(stateStorageKeyPrefix, keyLimit));
}
