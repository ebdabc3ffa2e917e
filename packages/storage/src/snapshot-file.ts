import { createHash, type Hash, timingSafeEqual } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { recordOverheadBytes } from '@lockstep/seal/aead';
import { recordStorageLocationBytesMax } from '@lockstep/seal/limits';
import { snapshotChunkBytes, snapshotHeaderBytesMax, stateValueBytesMax } from './limits.ts';
import { type SealConfigRecord, type LastRestoreRecord, toLastRestoreRecord } from './state-records.ts';
import { snapshotHeaderCodec } from '@lockstep/contract/log.generated';

// Snapshot file format:
// file := "LKSS" format:u8 length:u32 header record* 0x00 records:u64 sha256(32)
// record := 0x01 length:u16 key length:u32 value
//
// Keys are in byte order, and values stay encrypted as in the database. The hash covers all preceding bytes. A
// snapshot's ID consists of its index and this hash, so it identifies the exact file.

export interface SnapshotHeader {
  readonly clusterId: string;
  readonly applied: LogIndex;
  readonly control: SealConfigRecord | undefined;
  readonly restored: LastRestoreRecord | undefined;
  /** Keyed digest of the records (see state-hash.ts). Undefined if the source node did not know its digest. */
  readonly digest: Uint8Array | undefined;
}

export interface SnapshotRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

const magic = Buffer.from('LKSS');
const format = 1;
/** Size of the magic number, the format and the header's length. */
const prefixBytes = 9;
const recordMark = 1;
const endMark = 0;
const hashBytes = 32;
const snapshotTrailerBytes: number = 1 + 8 + hashBytes;
const storedValueBytesMax: number = stateValueBytesMax + recordOverheadBytes + 8;

/** Formats a snapshot ID. The index is padded to 16 digits so that IDs sort by index. */
export function formatSnapshotId(index: LogIndex, hash: Buffer): string {
  return `${String(index).padStart(16, '0')}-${hash.toString('hex')}`;
}

/**
 * Returns the log index in a snapshot ID, or undefined if the ID is malformed. The check is strict because IDs become
 * file names.
 */
export function parseSnapshotIndex(id: string): LogIndex | undefined {
  const digits = /^(\d{16})-[0-9a-f]{64}$/.exec(id)?.[1];
  const index = digits === undefined ? Number.NaN : Number(digits);
  return Number.isSafeInteger(index) ? LogIndex(index) : undefined;
}

/** Encodes the part of a snapshot file that precedes the records. */
export function encodeSnapshotHeader({ clusterId, applied, control, restored, digest }: SnapshotHeader): Buffer {
  const controlIndex = control?.index ?? 0;
  const body = snapshotHeaderCodec.encode({
    clusterId,
    applied,
    controlIndex,
    control: control?.data,
    restored,
    digest,
  });
  // Do not use Node's buffer pool: a message to another thread would copy the whole pool.
  const data = Buffer.alloc(prefixBytes + body.length);
  data.set(magic);
  data[4] = format;
  data.writeUInt32BE(body.length, 5);
  data.set(body, prefixBytes);
  return data;
}

/** Encodes pairs of a key and a value, which must be in byte order of their keys. */
export function encodeSnapshotRecords(records: readonly (readonly [string, Uint8Array])[]): Buffer {
  const data = Buffer.alloc(records.reduce((sum, [key, value]) => sum + 7 + Buffer.byteLength(key) + value.length, 0));
  let offset = 0;
  for (const [key, value] of records) {
    const keyLength = data.write(key, offset + 3);
    data[offset] = recordMark;
    data.writeUInt16BE(keyLength, offset + 1);
    data.writeUInt32BE(value.length, offset + 3 + keyLength);
    data.set(value, offset + 7 + keyLength);
    offset += 7 + keyLength + value.length;
  }
  return data;
}

/** Encodes the end of a snapshot file, and returns the file's hash. `preceding` has hashed all earlier bytes. */
export function encodeSnapshotTrailer(
  records: number,
  preceding: Hash,
): { readonly data: Buffer; readonly hash: Buffer } {
  const data = Buffer.alloc(snapshotTrailerBytes);
  data[0] = endMark;
  data.writeBigUInt64BE(BigInt(records), 1);
  const hash = preceding.update(data.subarray(0, 9)).digest();
  data.set(hash, 9);
  return { data, hash };
}

/** Writes a snapshot's file. `finish` makes it durable and returns the hash. */
export class SnapshotWriter {
  readonly #file: FileHandle;
  readonly #hash: Hash = createHash('sha256');
  #records = 0;
  #pieces: Uint8Array[] = [];
  #bytes = 0;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Creates a snapshot file. Throws if it already exists. */
  static async create(path: string, header: SnapshotHeader): Promise<SnapshotWriter> {
    const writer = new SnapshotWriter(await open(path, 'wx', 0o600));
    const { clusterId, applied, control, restored, digest } = header;
    const body = snapshotHeaderCodec.encode({
      clusterId,
      applied,
      controlIndex: control?.index ?? 0,
      control: control?.data,
      restored,
      digest,
    });
    const head = Buffer.alloc(9);
    head.set(magic);
    head[4] = format;
    head.writeUInt32BE(body.length, 5);
    writer.#push(head);
    writer.#push(body);
    return writer;
  }

  /** Appends records, which must be in byte order of their keys. */
  async add(records: readonly (readonly [Uint8Array, Uint8Array])[]): Promise<void> {
    for (const [key, value] of records) {
      const head = Buffer.allocUnsafe(7 + key.length);
      head[0] = recordMark;
      head.writeUInt16BE(key.length, 1);
      head.set(key, 3);
      head.writeUInt32BE(value.length, 3 + key.length);
      this.#push(head);
      this.#push(value);
      this.#records++;
      if (this.#bytes >= snapshotChunkBytes) await this.#flush();
    }
  }

  async finish(): Promise<Buffer> {
    const end = Buffer.alloc(9);
    end[0] = endMark;
    end.writeBigUInt64BE(BigInt(this.#records), 1);
    this.#push(end);
    await this.#flush();
    const hash = this.#hash.digest();
    await this.#file.write(hash);
    await this.#file.sync();
    return hash;
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  #push(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
  }

  async #flush(): Promise<void> {
    const chunk = Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#bytes = 0;
    this.#hash.update(chunk);
    for (let offset = 0; offset < chunk.length; ) offset += (await this.#file.write(chunk, offset)).bytesWritten;
  }
}

/**
 * Reads and verifies a snapshot file sequentially. Do not trust the data until `records` has finished without an error.
 * Throws `invalid-input` if the file is malformed, truncated or does not match `id`.
 */
export class SnapshotReader {
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #id: string | undefined;
  readonly #hash: Hash = createHash('sha256');
  #buffer: Buffer = Buffer.alloc(0);
  #offset = 0;
  readonly header: SnapshotHeader;

  private constructor(
    chunks: AsyncIterator<Buffer>,
    id: string | undefined,
    opened: { readonly header: SnapshotHeader; readonly head: Buffer; readonly rest: Buffer },
  ) {
    this.#chunks = chunks;
    this.#id = id;
    this.header = opened.header;
    this.#hash.update(opened.head);
    this.#buffer = opened.rest;
  }

  static open(path: string, id: string): Promise<SnapshotReader> {
    return SnapshotReader.from(createReadStream(path, { highWaterMark: snapshotChunkBytes }), id);
  }

  /** Reads a snapshot from a stream. Without `id`, the caller must know by other means that it is the right one. */
  static async from(stream: AsyncIterable<Buffer>, id?: string): Promise<SnapshotReader> {
    const chunks = stream[Symbol.asyncIterator]();
    try {
      let data = await appendChunks(chunks, Buffer.alloc(0), prefixBytes);
      if (!data.subarray(0, 4).equals(magic)) throw invalidSnapshotError('has an invalid magic number');
      if (data[4] !== format) throw invalidSnapshotError(`has format ${data[4]}, not ${format}`);
      const length = data.readUInt32BE(5);
      if (length > snapshotHeaderBytesMax) throw invalidSnapshotError(`has a header of ${length} bytes`);
      const end = prefixBytes + length;
      data = await appendChunks(chunks, data, end);
      const header = decodeHeader(Buffer.from(data.subarray(prefixBytes, end)));
      if (id !== undefined && header.applied !== parseSnapshotIndex(id))
        throw invalidSnapshotError('has an index that differs from its id');
      return new SnapshotReader(chunks, id, { header, head: data.subarray(0, end), rest: data.subarray(end) });
    } catch (error) {
      await chunks.return?.();
      throw error;
    }
  }

  /** Yields batches of records in key order, then verifies the file's hash. */
  async *records(): AsyncGenerator<readonly SnapshotRecord[]> {
    let count = 0;
    let last: Buffer | undefined;
    for (;;) {
      const batch: SnapshotRecord[] = [];
      for (let record = this.#readRecord(); record !== undefined; record = this.#readRecord()) {
        if (last !== undefined && Buffer.compare(last, record.key) >= 0)
          throw invalidSnapshotError('has keys out of order');
        last = record.key;
        batch.push(record);
      }
      count += batch.length;
      if (batch.length > 0) yield batch;
      if (this.#buffer[this.#offset] === endMark && this.#buffer.length - this.#offset >= snapshotTrailerBytes) break;
      await this.#fill();
    }
    await this.#checkTrailer(count);
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  /** Returns the next record, or undefined if the buffer has no complete record. */
  #readRecord(): SnapshotRecord | undefined {
    const remaining = this.#buffer.length - this.#offset;
    if (remaining === 0 || this.#buffer[this.#offset] === endMark) return undefined;
    if (this.#buffer[this.#offset] !== recordMark) throw invalidSnapshotError('has a record of an unknown kind');
    if (remaining < 3) return undefined;
    const keyLength = this.#buffer.readUInt16BE(this.#offset + 1);
    if (keyLength > recordStorageLocationBytesMax) throw invalidSnapshotError(`has a key of ${keyLength} bytes`);
    if (remaining < 7 + keyLength) return undefined;
    const valueOffset = this.#offset + 7 + keyLength;
    const valueLength = this.#buffer.readUInt32BE(valueOffset - 4);
    if (valueLength > storedValueBytesMax) throw invalidSnapshotError(`has a value of ${valueLength} bytes`);
    if (remaining < 7 + keyLength + valueLength) return undefined;
    const record = {
      key: this.#buffer.subarray(this.#offset + 3, valueOffset - 4),
      value: this.#buffer.subarray(valueOffset, valueOffset + valueLength),
    };
    this.#hash.update(this.#buffer.subarray(this.#offset, valueOffset + valueLength));
    this.#offset = valueOffset + valueLength;
    return record;
  }

  async #fill(): Promise<void> {
    const rest = this.#buffer.subarray(this.#offset);
    this.#buffer = await appendChunks(this.#chunks, rest, rest.length + 1);
    this.#offset = 0;
  }

  async #checkTrailer(count: number): Promise<void> {
    const trailer = this.#buffer.subarray(this.#offset);
    const { done } = await this.#chunks.next();
    if (trailer.length !== snapshotTrailerBytes || done !== true) throw invalidSnapshotError('has trailing data');
    if (trailer.readBigUInt64BE(1) !== BigInt(count)) throw invalidSnapshotError('has an incorrect record count');
    const hash = this.#hash.update(trailer.subarray(0, 9)).digest();
    if (!timingSafeEqual(hash, trailer.subarray(9))) throw invalidSnapshotError('does not match its hash');
    if (this.#id !== undefined && formatSnapshotId(this.header.applied, hash) !== this.#id)
      throw invalidSnapshotError('does not match its id');
  }
}

/** Appends chunks to `start` until it has at least `length` bytes. Never overwrites a buffer, as records are views. */
async function appendChunks(chunks: AsyncIterator<Buffer>, start: Buffer, length: number): Promise<Buffer> {
  let data = start;
  while (data.length < length) {
    const next = await chunks.next();
    if (next.done === true) throw invalidSnapshotError('is truncated');
    data = Buffer.concat([data, next.value]);
  }
  return data;
}

function decodeHeader(body: Buffer): SnapshotHeader {
  try {
    const { clusterId, applied, controlIndex, control, restored, digest } = snapshotHeaderCodec.decode(body);
    return {
      clusterId,
      applied: LogIndex(applied),
      control: control === undefined ? undefined : { index: LogIndex(controlIndex), data: control },
      restored: restored === undefined ? undefined : toLastRestoreRecord(restored),
      digest,
    };
  } catch (cause) {
    throw new LockstepError('invalid-input', 'the snapshot has a malformed header', { cause });
  }
}

function invalidSnapshotError(problem: string): LockstepError {
  return new LockstepError('invalid-input', `the snapshot ${problem}`);
}
