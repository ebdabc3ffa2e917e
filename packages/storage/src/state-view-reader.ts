import { createHash, type Hash } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { type DigestKeys, DigestVerifier } from './digest-verifier.ts';
import { viewBlockBytes, viewBlockRecordsMax } from './limits.ts';
import {
  decodeSnapshotRecords,
  encodeSnapshotHeader,
  encodeSnapshotTrailer,
  formatSnapshotId,
  type SnapshotHeader,
  SnapshotRecordEncoder,
} from './snapshot-file.ts';
import type { DatabaseSnapshot, StoredRecord } from './state-database.ts';
import { stateStorageKeyPrefix } from './state-key.ts';
import { readStateMetadata } from './state-metadata.ts';
import { endsRun, VerifiedRuns } from './verified-runs.ts';

/** Consecutive bytes of a snapshot file. */
export interface SnapshotBlock {
  readonly offset: number;
  readonly data: Uint8Array<ArrayBuffer>;
  /** Set if the file ends with these bytes. The data has then been verified, unless the node is sealed. */
  readonly end: SnapshotSummary | undefined;
}

export interface SnapshotSummary {
  /** The index and the file's hash; see `formatSnapshotId`. */
  readonly id: string;
  readonly bytes: number;
  readonly records: number;
  /** The state digest of the records. Undefined if the node was sealed. */
  readonly digest: Uint8Array | undefined;
}

export interface StateViewReaderOptions {
  readonly clusterId: string;
  /** Whether to also look up each record by its key, as requests do, and compare the two values. */
  readonly checksLookups: boolean;
}

/**
 * Encodes a snapshot of the database as a snapshot file, one block at a time. Runs in the thread of a `StateView`.
 *
 * The first read of a block adds it to the file's hash and the state digest. The reader remembers where each block
 * begins, so that it can encode the same bytes again for a transfer that resumes.
 *
 * No object of a record outlives its run. Objects that lasted for a whole block would move to V8's old space, where
 * hundreds of MiB of them accumulate before a collection.
 */
export class StateViewReader {
  readonly header: SnapshotHeader;
  readonly #snapshot: Pick<DatabaseSnapshot, 'get' | 'scanRecords'>;
  readonly #checksLookups: boolean;
  readonly #head: Buffer<ArrayBuffer>;
  readonly #hash: Hash;
  /** The offset of each block of records, and the key that precedes it. The last block has not been read yet. */
  readonly #starts: { readonly offset: number; readonly afterKey: string }[];
  readonly #encoder = new SnapshotRecordEncoder();
  #verifier = new DigestVerifier(undefined);
  #runs = new VerifiedRuns();
  #records = 0;
  #trailer: SnapshotBlock | undefined;

  constructor(
    snapshot: Pick<DatabaseSnapshot, 'get' | 'scanRecords'>,
    { clusterId, checksLookups }: StateViewReaderOptions,
  ) {
    const { applied, control, restored, digest } = readStateMetadata(snapshot, clusterId);
    this.header = { clusterId, applied, control, restored, digest };
    this.#snapshot = snapshot;
    this.#checksLookups = checksLookups;
    this.#head = encodeSnapshotHeader(this.header);
    this.#hash = createHash('sha256').update(this.#head);
    this.#starts = [{ offset: this.#head.length, afterKey: stateStorageKeyPrefix }];
  }

  /**
   * Verifies the records with `keys`. Call before the first read.
   *
   * @param runs - The result of `exportRuns` of an earlier view with the same keys.
   */
  useKeys(keys: DigestKeys | undefined, runs?: Uint8Array): void {
    this.#verifier = new DigestVerifier(keys);
    this.#runs = new VerifiedRuns(runs);
  }

  /** Returns this view's runs, or undefined unless it has verified the whole state. */
  exportRuns(): Uint8Array | undefined {
    return this.#trailer?.end?.digest === undefined ? undefined : this.#runs.export();
  }

  dropKeys(): void {
    this.#verifier.dropKeys();
  }

  /**
   * Returns the block that contains `offset`.
   *
   * @param transferList - Receives the block's buffer, unless the reader keeps that.
   * @throws {LockstepError} `corrupt` if the data is corrupt, or `invalid-input` if `offset` skips unread bytes.
   */
  read(offset: number, transferList?: ArrayBuffer[]): SnapshotBlock {
    const start = this.#starts.findLast((candidate) => candidate.offset <= offset);
    if (start === undefined) return { offset: 0, data: this.#head, end: undefined };
    const isUnread = start === this.#starts.at(-1);
    if (isUnread && this.#trailer !== undefined) return this.#trailer;
    if (isUnread && offset > start.offset)
      throw new LockstepError('invalid-input', `snapshot offset ${offset} is past the ${start.offset} bytes sent`);
    const { data, records, lastKey } = this.#encodeBlock(start.afterKey);
    if (records === 0) return this.#finish(start.offset);
    if (isUnread) {
      this.#verify(data);
      if (this.#checksLookups) for (const [key, value] of decodeSnapshotRecords(data)) this.#checkLookup(key, value);
      this.#hash.update(data);
      this.#records += records;
      this.#starts.push({ offset: start.offset + data.length, afterKey: lastKey });
    }
    transferList?.push(data.buffer);
    return { offset: start.offset, data, end: undefined };
  }

  #encodeBlock(afterKey: string): {
    readonly data: Buffer<ArrayBuffer>;
    readonly records: number;
    readonly lastKey: string;
  } {
    this.#encoder.clear();
    let records = 0;
    let lastKey = afterKey;
    for (const [key, value] of this.#snapshot.scanRecords({ prefix: stateStorageKeyPrefix, afterKey })) {
      this.#encoder.add(key, value);
      records += 1;
      lastKey = key;
      if (this.#encoder.bytes >= viewBlockBytes || records === viewBlockRecordsMax) break;
    }
    return { data: this.#encoder.copy(), records, lastKey };
  }

  /** Adds a block's records to the digest. */
  #verify(data: Buffer): void {
    if (this.#verifier.digest === undefined) return;
    const run: StoredRecord[] = [];
    const verifyRun = (): Uint8Array => this.#verifier.computeDigest(run);
    let start = 0;
    for (const [key, value, end] of decodeSnapshotRecords(data)) {
      run.push([key, value]);
      if (end < data.length && !endsRun(key)) continue;
      this.#verifier.addDigest(this.#runs.getDigest(data.subarray(start, end), verifyRun));
      run.length = 0;
      start = end;
    }
  }

  #checkLookup(fullKey: string, value: Uint8Array): void {
    const found = this.#snapshot.get(fullKey);
    if (found === undefined || Buffer.compare(found, value) !== 0)
      throw new LockstepError('corrupt', `at entry ${this.header.applied} a lookup and a scan return different values`);
  }

  #finish(offset: number): SnapshotBlock {
    const { applied, digest: expected } = this.header;
    const { digest } = this.#verifier;
    if (expected !== undefined && digest?.equals(expected) === false)
      throw new LockstepError('corrupt', `at entry ${applied} the data on disk differs from what was written`);
    this.dropKeys();
    const { data, hash } = encodeSnapshotTrailer(this.#records, this.#hash);
    const end = { id: formatSnapshotId(applied, hash), bytes: offset + data.length, records: this.#records, digest };
    this.#trailer = { offset, data, end };
    return this.#trailer;
  }
}
