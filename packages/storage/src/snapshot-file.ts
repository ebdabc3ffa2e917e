import { createHash, type Hash, timingSafeEqual } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { recordOverheadBytes } from '@lockstep/seal/aead';
import { recordStorageLocationBytesMax } from '@lockstep/seal/limits';
import { stateValueBytesMax } from './limits.ts';
import { type SealConfigRecord, type LastRestoreRecord, toLastRestoreRecord } from './state-records.ts';
import { snapshotHeaderCodec } from '@lockstep/contract/log.generated';

/** Chunk size for snapshot I/O and hashing. One chunk blocks the event loop for less than a millisecond. */
const snapshotChunkBytes = 256 * 1024;
/**
 * Maximum size of a snapshot header. The header includes the seal configuration and keyring, which can be as large as a
 * log entry.
 */
const snapshotHeaderBytesMax = 5 * 1024 * 1024;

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

/** Returns the log index in the ID of a snapshot file, or undefined for any other text. */
export function parseSnapshotIndex(id: string): LogIndex | undefined {
  const digits = /^(\d{16})-[0-9a-f]{64}$/.exec(id)?.[1];
  const index = digits === undefined ? Number.NaN : Number(digits);
  return Number.isSafeInteger(index) ? LogIndex(index) : undefined;
}

/** Encodes the part of a snapshot file that precedes the records. */
export function encodeSnapshotHeader({
  clusterId,
  applied,
  control,
  restored,
  digest,
}: SnapshotHeader): Buffer<ArrayBuffer> {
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

/** Encodes records one at a time, in a buffer that it reuses. */
export class SnapshotRecordEncoder {
  #buffer = Buffer.alloc(0);
  #bytes = 0;

  /** Size of the records since the last `clear`. */
  get bytes(): number {
    return this.#bytes;
  }

  clear(): void {
    this.#bytes = 0;
  }

  /** Copies a record. Records must be added in byte order of their keys. */
  add(key: string, value: Uint8Array): void {
    const offset = this.#bytes;
    const end = offset + 7 + Buffer.byteLength(key) + value.length;
    if (end > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], 2 * end);
    const data = this.#buffer;
    const keyLength = data.write(key, offset + 3);
    data[offset] = recordMark;
    data.writeUInt16BE(keyLength, offset + 1);
    data.writeUInt32BE(value.length, offset + 3 + keyLength);
    data.set(value, offset + 7 + keyLength);
    this.#bytes = end;
  }

  /** Returns the records in a buffer of their own. */
  copy(): Buffer<ArrayBuffer> {
    const data = Buffer.allocUnsafeSlow(this.#bytes);
    this.#buffer.copy(data);
    return data;
  }
}

/** Yields the records of `SnapshotRecordEncoder.copy`, each with the offset of its end. It validates nothing. */
export function* decodeSnapshotRecords(data: Buffer): Generator<readonly [key: string, value: Buffer, end: number]> {
  for (let offset = 0; offset < data.length;) {
    const valueOffset = offset + 7 + data.readUInt16BE(offset + 1);
    const end = valueOffset + data.readUInt32BE(valueOffset - 4);
    yield [data.toString('utf8', offset + 3, valueOffset - 4), data.subarray(valueOffset, end), end];
    offset = end;
  }
}

/** Encodes the end of a snapshot file, and returns the file's hash. `preceding` has hashed all earlier bytes. */
export function encodeSnapshotTrailer(
  records: number,
  preceding: Hash,
): { readonly data: Buffer<ArrayBuffer>; readonly hash: Buffer } {
  const data = Buffer.alloc(snapshotTrailerBytes);
  data[0] = endMark;
  data.writeBigUInt64BE(BigInt(records), 1);
  const hash = preceding.update(data.subarray(0, 9)).digest();
  data.set(hash, 9);
  return { data, hash };
}

/**
 * Parses and verifies the bytes of a snapshot file as they arrive. Do not trust the data until `finish` has returned.
 * Throws `invalid-input` if the file is malformed or truncated.
 */
export class SnapshotParser {
  readonly #hash: Hash = createHash('sha256');
  /** Holds the bytes that are not yet parsed, from `#offset`. */
  #buffer: Buffer = Buffer.alloc(0);
  #offset = 0;
  #header: SnapshotHeader | undefined;
  #count = 0;
  #lastKey: Buffer | undefined;

  /** Undefined until enough bytes have arrived. */
  get header(): SnapshotHeader | undefined {
    return this.#header;
  }

  /** Adds the next bytes, and returns the records that they complete, in key order. */
  push(chunk: Uint8Array): readonly SnapshotRecord[] {
    // Allocate a new buffer, because the records already returned are views of the old one.
    this.#buffer = Buffer.concat([this.#buffer.subarray(this.#offset), chunk]);
    this.#offset = 0;
    this.#header ??= this.#readHeader();
    if (this.#header === undefined) return [];
    const records: SnapshotRecord[] = [];
    for (let record = this.#readRecord(); record !== undefined; record = this.#readRecord()) {
      if (this.#lastKey !== undefined && Buffer.compare(this.#lastKey, record.key) >= 0)
        throw invalidSnapshotError('has keys out of order');
      this.#lastKey = record.key;
      records.push(record);
    }
    this.#count += records.length;
    this.#hash.update(this.#buffer.subarray(0, this.#offset));
    if (this.#buffer[this.#offset] === endMark && this.#buffer.length - this.#offset > snapshotTrailerBytes)
      throw invalidSnapshotError('has trailing data');
    return records;
  }

  /** Verifies the trailer after the last chunk, and the file's ID if `id` is given. */
  finish(id: string | undefined): SnapshotHeader {
    const trailer = this.#buffer.subarray(this.#offset);
    if (this.#header === undefined || trailer[0] !== endMark || trailer.length !== snapshotTrailerBytes)
      throw invalidSnapshotError('is truncated');
    if (trailer.readBigUInt64BE(1) !== BigInt(this.#count)) throw invalidSnapshotError('has an incorrect record count');
    const hash = this.#hash.update(trailer.subarray(0, 9)).digest();
    if (!timingSafeEqual(hash, trailer.subarray(9))) throw invalidSnapshotError('does not match its hash');
    if (id !== undefined && formatSnapshotId(this.#header.applied, hash) !== id)
      throw invalidSnapshotError('does not match its id');
    return this.#header;
  }

  #readHeader(): SnapshotHeader | undefined {
    const buffer = this.#buffer;
    if (buffer.length < prefixBytes) return undefined;
    if (!buffer.subarray(0, 4).equals(magic)) throw invalidSnapshotError('has an invalid magic number');
    if (buffer[4] !== format) throw invalidSnapshotError(`has format ${buffer[4]}, not ${format}`);
    const length = buffer.readUInt32BE(5);
    if (length > snapshotHeaderBytesMax) throw invalidSnapshotError(`has a header of ${length} bytes`);
    if (buffer.length < prefixBytes + length) return undefined;
    this.#offset = prefixBytes + length;
    return decodeHeader(buffer.subarray(prefixBytes, this.#offset));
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
    this.#offset = valueOffset + valueLength;
    return record;
  }
}

/**
 * Reads and verifies a snapshot file sequentially. Do not trust the data until `records` has finished without an error.
 * Throws `invalid-input` if the file is malformed, truncated or does not match `id`.
 */
export class SnapshotReader {
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #id: string | undefined;
  readonly #parser: SnapshotParser;
  /** The records that arrived with the end of the header. */
  readonly #first: readonly SnapshotRecord[];
  readonly header: SnapshotHeader;

  private constructor(
    chunks: AsyncIterator<Buffer>,
    id: string | undefined,
    opened: {
      readonly parser: SnapshotParser;
      readonly header: SnapshotHeader;
      readonly first: readonly SnapshotRecord[];
    },
  ) {
    this.#chunks = chunks;
    this.#id = id;
    this.#parser = opened.parser;
    this.#first = opened.first;
    this.header = opened.header;
  }

  static open(path: string, id: string): Promise<SnapshotReader> {
    return SnapshotReader.from(createReadStream(path, { highWaterMark: snapshotChunkBytes }), id);
  }

  /** Reads a snapshot from a stream. Without `id`, the caller must know by other means that it is the right one. */
  static async from(stream: AsyncIterable<Buffer>, id?: string): Promise<SnapshotReader> {
    const chunks = stream[Symbol.asyncIterator]();
    try {
      const parser = new SnapshotParser();
      let first: readonly SnapshotRecord[] = [];
      while (parser.header === undefined) {
        const next = await chunks.next();
        if (next.done === true) throw invalidSnapshotError('is truncated');
        first = parser.push(next.value);
      }
      if (id !== undefined && parser.header.applied !== parseSnapshotIndex(id))
        throw invalidSnapshotError('has an index that differs from its id');
      return new SnapshotReader(chunks, id, { parser, header: parser.header, first });
    } catch (error) {
      await chunks.return?.();
      throw error;
    }
  }

  /** Yields batches of records in key order, then verifies the file's hash. */
  async *records(): AsyncGenerator<readonly SnapshotRecord[]> {
    if (this.#first.length > 0) yield this.#first;
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next()) {
      const batch = this.#parser.push(next.value);
      if (batch.length > 0) yield batch;
    }
    this.#parser.finish(this.#id);
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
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

export function invalidSnapshotError(problem: string): LockstepError {
  return new LockstepError('invalid-input', `the snapshot ${problem}`);
}
