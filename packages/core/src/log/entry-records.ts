import { crc32 } from 'node:zlib';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { LogIndex, Term } from '@lockstep/contract/ids';
import type { Entry, EntryType } from '../raft/types.ts';
import { asBuffer, createCorruptionError, LogEntryKeyEncoder, readUint53, writeUint53 } from './log-records.ts';

/** Maximum size of one entry. It must fit in a peer frame together with its header. */
export const storedEntryBytesMax: number = 4 * 1024 * 1024;

/*
 * Log record format. Each record is keyed by the index of its first entry:
 *
 *   one entry   crc:u32 chain:u32 type:u8 term:u53 data
 *   several     crc:u32 chain:u32 255:u8 count:u32 (type:u8 term:u53 length:u32 data)*
 *
 * `crc` covers the key and the rest of the value. `chain` is the previous record's crc, so a stale or missing record
 * is detected even if the indexes line up. Type numbers are persisted and must never change.
 */

const entryTypes = ['noop', 'transactions', 'membership', 'control'] as const satisfies readonly EntryType[];
const multiEntryTag = 255;
const singleHeaderBytes = 17;
const multiHeaderBytes = 13;
const entryHeaderBytes = 13;

export interface LogEntryRecord {
  /** One or more entries with consecutive indexes. Their `data` fields share memory with the encoded record. */
  readonly entries: readonly Entry[];
  readonly checksum: number;
  readonly chain: number;
}

/** Encodes log records into a reusable buffer. The result of `encode` is valid only until the next call. */
export class LogRecordEncoder {
  #scratch: Buffer = Buffer.allocUnsafeSlow(64 * 1024);
  readonly #key = new LogEntryKeyEncoder();

  encode(entries: readonly Entry[], chain: number): { readonly value: Uint8Array; readonly checksum: number } {
    const [first] = entries;
    assert(first !== undefined, 'a record has at least one entry');
    const value = this.#allocate(entries);
    value.writeUInt32LE(chain, 4);
    if (entries.length === 1) writeSingleEntry(value, first);
    else writeMultipleEntries(value, entries);
    const checksum = crc32(value.subarray(4), crc32(this.#key.encode(first.index)));
    value.writeUInt32LE(checksum, 0);
    return { value, checksum };
  }

  #allocate(entries: readonly Entry[]): Buffer {
    let length = entries.length === 1 ? singleHeaderBytes : multiHeaderBytes + entries.length * entryHeaderBytes;
    for (const { data, index } of entries) {
      if (data.length > storedEntryBytesMax)
        throw new LockstepError('too-large', `log entry ${index} is over ${storedEntryBytesMax} bytes`);
      length += data.length;
    }
    if (length > this.#scratch.length) this.#scratch = Buffer.allocUnsafeSlow(2 * length);
    return this.#scratch.subarray(0, length);
  }
}

const decodeKey = new LogEntryKeyEncoder();

/** Decodes the record stored at index `first`. Throws if its checksum or structure is invalid. */
export function decodeLogRecord(first: LogIndex, value: Uint8Array): LogEntryRecord {
  const subject = `log entry ${first}`;
  const bytes = asBuffer(value);
  if (bytes.length < multiHeaderBytes) throw createCorruptionError(subject, `is only ${bytes.length} bytes`);
  const checksum = bytes.readUInt32LE(0);
  if (crc32(bytes.subarray(4), crc32(decodeKey.encode(first))) !== checksum)
    throw createCorruptionError(subject, 'checksum mismatch');
  const entries =
    bytes.readUInt8(8) === multiEntryTag
      ? readMultipleEntries(first, bytes, subject)
      : [readSingleEntry(first, bytes, subject)];
  return { entries, checksum, chain: readPreviousRecordChecksum(bytes) };
}

/** Returns the checksum of the preceding record, as stored in this record's `chain` field. */
export function readPreviousRecordChecksum(value: Uint8Array): number {
  return asBuffer(value).readUInt32LE(4);
}

function writeSingleEntry(value: Buffer, { type, term, data }: Entry): void {
  value.writeUInt8(entryTypes.indexOf(type), 8);
  writeUint53(value, term, 9);
  value.set(data, singleHeaderBytes);
}

function writeMultipleEntries(value: Buffer, entries: readonly Entry[]): void {
  value.writeUInt8(multiEntryTag, 8);
  value.writeUInt32LE(entries.length, 9);
  let at = multiHeaderBytes;
  for (const { type, term, data } of entries) {
    value.writeUInt8(entryTypes.indexOf(type), at);
    writeUint53(value, term, at + 1);
    value.writeUInt32LE(data.length, at + 9);
    value.set(data, at + entryHeaderBytes);
    at += entryHeaderBytes + data.length;
  }
}

function readSingleEntry(index: LogIndex, bytes: Buffer, subject: string): Entry {
  if (bytes.length < singleHeaderBytes) throw createCorruptionError(subject, `is only ${bytes.length} bytes`);
  return {
    index,
    term: Term(readUint53(bytes, 9, subject)),
    type: readEntryType(bytes, 8, subject),
    data: createView(bytes, singleHeaderBytes),
  };
}

function readMultipleEntries(first: LogIndex, bytes: Buffer, subject: string): readonly Entry[] {
  const count = bytes.readUInt32LE(9);
  const entries: Entry[] = [];
  let at = multiHeaderBytes;
  for (let offset = 0; offset < count; offset++) {
    if (bytes.length - at < entryHeaderBytes) throw createCorruptionError(subject, 'ends within an entry');
    const length = bytes.readUInt32LE(at + 9);
    const data = at + entryHeaderBytes;
    if (bytes.length - data < length) throw createCorruptionError(subject, 'ends within an entry');
    const index = LogIndex(first + offset);
    const term = Term(readUint53(bytes, at + 1, subject));
    entries.push({ index, term, type: readEntryType(bytes, at, subject), data: createView(bytes, data, length) });
    at = data + length;
  }
  if (at !== bytes.length || entries.length === 0)
    throw createCorruptionError(subject, 'record length does not match its entries');
  return entries;
}

function readEntryType(bytes: Buffer, at: number, subject: string): EntryType {
  const type = entryTypes[bytes.readUInt8(at)];
  if (type === undefined) throw createCorruptionError(subject, `has the unknown type ${bytes.readUInt8(at)}`);
  return type;
}

/** Returns a plain Uint8Array view of the bytes. A Buffer is avoided because its `slice` method does not copy. */
function createView(bytes: Buffer, from: number, length: number = bytes.length - from): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + from, length);
}
