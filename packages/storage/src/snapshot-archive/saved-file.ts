import { createHash, type Hash, timingSafeEqual } from 'node:crypto';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { WireError } from '@lockstep/contract/wire';
import { type SavedSnapshot, savedSnapshotCodec } from '@lockstep/contract/log.generated';
import { recordOverheadBytes } from '@lockstep/seal/aead';
import { formatSnapshotId } from '../snapshot-file.ts';
import { savedSnapshotChunkBytes } from './limits.ts';

/** Maximum size of a snapshot file's header. It includes the keyring, which takes 180 KiB with 4,096 key versions. */
export const savedSnapshotHeaderBytesMax: number = 512 * 1024;

// Format of a saved snapshot file, in order:
// - Header: "LKOS", format (u8), length (u32), and a SavedSnapshot (protos/lockstep/log/v1/saved.proto).
// - Chunks: length (u32), then 256 KiB of a Raft snapshot (snapshot-file.ts), encrypted. The last chunk may be shorter.
// - End mark: zero (u32).
// - Totals: the snapshot's bytes (u64), records (u64) and hash, then an encrypted empty message.
// - The SHA-256 of all preceding bytes, which is also the file's id.
//
// Each chunk is encrypted with the `snapshot` key and bound to the header's hash, its number and a last-chunk flag.
// The empty message counts as the last chunk, and is also bound to the totals. No state keys or values are in
// plaintext. The hash detects corruption without a key, and the AEAD detects tampering.

/** The header fields that are known only after the whole snapshot has been read. */
export type SavedSnapshotTotals = Pick<SavedSnapshot, 'bytes' | 'records' | 'snapshotId'>;

const magic = Buffer.from('LKOS');
export const savedSnapshotFormat = 2;
const headStartBytes = 9;
const hashBytes = 32;
const totalsBytes = 16 + hashBytes;

export function encodeSavedSnapshotHeader(saved: SavedSnapshot): Buffer {
  const body = savedSnapshotCodec.encode(saved);
  const head = Buffer.alloc(headStartBytes + body.length);
  head.set(magic);
  head[4] = savedSnapshotFormat;
  head.writeUInt32BE(body.length, 5);
  head.set(body, headStartBytes);
  return head;
}

export function encodeSavedSnapshotTotals({ bytes, records, snapshotId }: SavedSnapshotTotals): Buffer {
  const totals = Buffer.alloc(totalsBytes);
  totals.writeBigUInt64BE(BigInt(bytes));
  totals.writeBigUInt64BE(BigInt(records), 8);
  totals.write(snapshotId.slice(-2 * hashBytes), 16, 'hex');
  return totals;
}

/** Builds the AEAD associated data that binds a chunk to its file header and zero-based position. */
export function buildChunkAssociatedData(headHash: Uint8Array, number: number, isLast: boolean): Buffer {
  const associatedData = Buffer.alloc(hashBytes + 9);
  associatedData.set(headHash);
  associatedData.writeBigUInt64BE(BigInt(number), hashBytes);
  associatedData[hashBytes + 8] = isLast ? 1 : 0;
  return associatedData;
}

export function sha256(data: Uint8Array): Buffer {
  return createHash('sha256').update(data).digest();
}

/** Parser callbacks, invoked for the header and then for each encrypted chunk in order. */
export interface SavedSnapshotParserEvents {
  /** Receives the header, which lacks the totals. */
  readonly onHeader?: (saved: SavedSnapshot) => void;
  /** Receives an encrypted chunk, and the associated data that opens it. The buffer is valid only during the call. */
  readonly onChunk?: (sealed: Uint8Array, associatedData: Buffer) => void;
}

type ParserState =
  | { readonly wants: 'start' }
  | { readonly wants: 'head'; readonly bytes: number }
  | { readonly wants: 'length' }
  | { readonly wants: 'chunk'; readonly bytes: number }
  | { readonly wants: 'totals' }
  | { readonly wants: 'hash' }
  | { readonly wants: 'nothing'; readonly id: string };

/**
 * Streaming parser for saved snapshot files that buffers at most one chunk. Throws `invalid-input` for an unknown
 * format, truncation, a checksum mismatch or trailing bytes. Data passed to the callbacks is unverified until `finish`
 * returns.
 */
export class SavedSnapshotParser {
  readonly #events: SavedSnapshotParserEvents;
  readonly #hash: Hash = createHash('sha256');
  #step: ParserState = { wants: 'start' };
  #start: Buffer = Buffer.alloc(0);
  /** Input that has not been parsed yet. */
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #saved: SavedSnapshot | undefined;
  #headHash: Uint8Array = new Uint8Array(0);
  #chunks = 0;
  #plainBytes = 0;

  constructor(events: SavedSnapshotParserEvents = {}) {
    this.#events = events;
  }

  push(data: Uint8Array): void {
    this.#buffered.push(Buffer.from(data.buffer, data.byteOffset, data.length));
    this.#bufferedBytes += data.length;
    for (let field = this.#nextField(); field !== undefined; field = this.#nextField()) this.#consume(field);
    // Copy the remainder, because the caller may reuse its buffer.
    const last = this.#buffered.pop();
    if (last !== undefined) this.#buffered.push(Buffer.from(last));
  }

  /**
   * Returns the header with the totals, and the file's id, its hex checksum. Throws `invalid-input` if it is truncated.
   */
  finish(): { readonly id: string; readonly saved: SavedSnapshot } {
    if (this.#step.wants !== 'nothing' || this.#saved === undefined) throw invalidFileError('is truncated');
    return { id: this.#step.id, saved: this.#saved };
  }

  /** Removes and returns the next field, or undefined if it has not fully arrived. */
  #nextField(): Buffer | undefined {
    const wanted = this.#wantedBytes();
    if (wanted === undefined) {
      if (this.#bufferedBytes > 0) throw invalidFileError('has bytes after its end');
      return undefined;
    }
    if (this.#bufferedBytes < wanted) {
      this.#checkPartialMagic();
      return undefined;
    }
    const [first] = this.#buffered;
    const whole = first !== undefined && first.length >= wanted ? first : Buffer.concat(this.#buffered);
    const rest = whole === first ? this.#buffered.slice(1) : [];
    this.#buffered = whole.length === wanted ? rest : [whole.subarray(wanted), ...rest];
    this.#bufferedBytes -= wanted;
    return whole.subarray(0, wanted);
  }

  #wantedBytes(): number | undefined {
    const step = this.#step;
    switch (step.wants) {
      case 'start':
        return headStartBytes;
      case 'head':
      case 'chunk':
        return step.bytes;
      case 'length':
        return 4;
      case 'totals':
        return totalsBytes + recordOverheadBytes;
      case 'hash':
        return hashBytes;
      case 'nothing':
        return undefined;
      default:
        return step satisfies never;
    }
  }

  /** Rejects wrong magic bytes without waiting for more input. */
  #checkPartialMagic(): void {
    if (this.#step.wants !== 'start') return;
    const prefix = Buffer.concat(this.#buffered).subarray(0, magic.length);
    if (!prefix.equals(magic.subarray(0, prefix.length))) throw invalidFileError('is not a saved snapshot');
  }

  #consume(field: Buffer): void {
    const step = this.#step;
    if (step.wants !== 'hash') this.#hash.update(field);
    switch (step.wants) {
      case 'start':
        this.#validatePreamble(field);
        this.#start = Buffer.from(field);
        this.#step = { wants: 'head', bytes: field.readUInt32BE(5) };
        return;
      case 'head':
        this.#saved = decodeHeader(field);
        this.#headHash = sha256(Buffer.concat([this.#start, field]));
        this.#events.onHeader?.(this.#saved);
        this.#step = { wants: 'length' };
        return;
      case 'length':
        this.#beginChunk(field.readUInt32BE());
        return;
      case 'chunk':
        this.#chunk(field);
        return;
      case 'totals':
        this.#readTotals(field);
        return;
      case 'hash': {
        const hash = this.#hash.digest();
        if (!timingSafeEqual(hash, field)) throw invalidFileError('was changed: its hash differs');
        this.#step = { wants: 'nothing', id: hash.toString('hex') };
        return;
      }
      case 'nothing':
        return;
      default:
        step satisfies never;
    }
  }

  #validatePreamble(start: Buffer): void {
    if (!start.subarray(0, magic.length).equals(magic)) throw invalidFileError('is not a saved snapshot');
    const format = start[4];
    if (format !== savedSnapshotFormat)
      throw invalidFileError(`has format ${format}; this version reads format ${savedSnapshotFormat}`);
    const length = start.readUInt32BE(5);
    if (length > savedSnapshotHeaderBytesMax)
      throw invalidFileError(`has a header of ${length} bytes, at most ${savedSnapshotHeaderBytesMax} are allowed`);
  }

  #beginChunk(length: number): void {
    const plain = length - recordOverheadBytes;
    const followsShortChunk = this.#plainBytes % savedSnapshotChunkBytes !== 0;
    if (length !== 0 && (plain < 1 || plain > savedSnapshotChunkBytes || followsShortChunk))
      throw invalidFileError(`has a chunk with an unexpected size of ${length} bytes`);
    this.#step = length === 0 ? { wants: 'totals' } : { wants: 'chunk', bytes: length };
  }

  #readTotals(field: Buffer): void {
    assert(this.#saved !== undefined, 'the header must precede the totals');
    const bytes = Number(field.readBigUInt64BE());
    const records = Number(field.readBigUInt64BE(8));
    if (bytes !== this.#plainBytes)
      throw invalidFileError(`has ${this.#plainBytes} bytes of content, but its trailer declares ${bytes}`);
    const position = buildChunkAssociatedData(this.#headHash, this.#chunks, true);
    this.#events.onChunk?.(field.subarray(totalsBytes), Buffer.concat([position, field.subarray(0, totalsBytes)]));
    const snapshotId = formatSnapshotId(LogIndex(this.#saved.index), field.subarray(16, totalsBytes));
    this.#saved = { ...this.#saved, bytes, records, snapshotId };
    this.#step = { wants: 'hash' };
  }

  #chunk(sealed: Buffer): void {
    this.#events.onChunk?.(sealed, buildChunkAssociatedData(this.#headHash, this.#chunks, false));
    this.#chunks++;
    this.#plainBytes += sealed.length - recordOverheadBytes;
    this.#step = { wants: 'length' };
  }
}

function decodeHeader(body: Buffer): SavedSnapshot {
  try {
    // Copy the buffer, because the decoded `seal` field keeps a reference to it.
    return savedSnapshotCodec.decode(Buffer.from(body));
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new LockstepError('invalid-input', 'the file has a malformed header', { cause });
  }
}

function invalidFileError(problem: string): LockstepError {
  return new LockstepError('invalid-input', `the file ${problem}`);
}
