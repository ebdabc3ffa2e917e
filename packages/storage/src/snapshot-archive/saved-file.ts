import { createHash, type Hash, timingSafeEqual } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { WireError } from '@lockstep/contract/wire';
import { type SavedSnapshot, savedSnapshotCodec } from '@lockstep/contract/log.generated';
import { recordOverheadBytes } from '@lockstep/seal/aead';
import { savedChunkBytes, savedHeadBytesMax } from './limits.ts';

// Format of a saved snapshot file, in order:
// - Header: "LKOS", format (u8), length (u32), and a SavedSnapshot (protos/lockstep/log/v1/saved.proto).
// - Chunks: length (u32), then 256 KiB of the snapshot, encrypted. The last chunk may be shorter.
// - Trailer: zero (u32), then the SHA-256 of all preceding bytes, which is also the file's id.
//
// Each chunk is encrypted with the `snapshot` key and bound to the header's hash, its number and a last-chunk flag. No
// state keys or values are in plaintext. The hash detects corruption without a key, and the AEAD detects tampering.

const magic = Buffer.from('LKOS');
const format = 1;
const headStartBytes = 9;
const hashBytes = 32;
const trailerBytes: number = 4 + hashBytes;

export function savedHead(saved: SavedSnapshot): Buffer {
  const body = savedSnapshotCodec.encode(saved);
  const head = Buffer.alloc(headStartBytes + body.length);
  head.set(magic);
  head[4] = format;
  head.writeUInt32BE(body.length, 5);
  head.set(body, headStartBytes);
  return head;
}

/** Returns the total size of a snapshot file in bytes. */
export function savedFileBytes(headBytes: number, snapshotBytes: number): number {
  const chunks = chunksOf(snapshotBytes);
  return headBytes + chunks * (4 + recordOverheadBytes) + snapshotBytes + trailerBytes;
}

/** Returns the number of chunks needed for a snapshot of the given size. */
export function chunksOf(snapshotBytes: number): number {
  return Math.max(1, Math.ceil(snapshotBytes / savedChunkBytes));
}

/** Builds the AEAD associated data that binds a chunk to its file header and zero-based position. */
export function chunkPlace(headHash: Uint8Array, number: number, isLast: boolean): Buffer {
  const place = Buffer.alloc(hashBytes + 9);
  place.set(headHash);
  place.writeBigUInt64BE(BigInt(number), hashBytes);
  place[hashBytes + 8] = isLast ? 1 : 0;
  return place;
}

export function sha256(data: Uint8Array): Buffer {
  return createHash('sha256').update(data).digest();
}

/** Parser callbacks, invoked for the header and then for each encrypted chunk in order. */
export interface SavedFileEvents {
  readonly onHead: (saved: SavedSnapshot, headHash: Buffer) => void;
  /** Receives an encrypted chunk. The buffer is valid only during the call. */
  readonly onChunk?: (sealed: Uint8Array, chunk: { readonly number: number; readonly isLast: boolean }) => void;
}

type Step =
  | { readonly wants: 'start' }
  | { readonly wants: 'head'; readonly bytes: number }
  | { readonly wants: 'length' }
  | { readonly wants: 'chunk'; readonly bytes: number }
  | { readonly wants: 'hash' }
  | { readonly wants: 'nothing'; readonly id: string };

/**
 * Streaming parser for saved snapshot files that buffers at most one chunk. Throws `invalid-input` for an unknown
 * format, truncation, a checksum mismatch or trailing bytes. Data passed to the callbacks is unverified until `finish`
 * returns.
 */
export class SavedFileParser {
  readonly #events: SavedFileEvents;
  readonly #hash: Hash = createHash('sha256');
  #step: Step = { wants: 'start' };
  #start: Buffer = Buffer.alloc(0);
  /** Input that has not been parsed yet. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #saved: SavedSnapshot | undefined;
  #chunks = 0;
  #plainBytes = 0;

  constructor(events: SavedFileEvents) {
    this.#events = events;
  }

  push(data: Uint8Array): void {
    this.#waiting.push(Buffer.from(data.buffer, data.byteOffset, data.length));
    this.#waitingBytes += data.length;
    for (let taken = this.#take(); taken !== undefined; taken = this.#take()) this.#took(taken);
    // Copy the remainder, because the caller may reuse its buffer.
    const last = this.#waiting.pop();
    if (last !== undefined) this.#waiting.push(Buffer.from(last));
  }

  /** Returns the header and the file's id, its hex checksum. Throws `invalid-input` if the file is truncated. */
  finish(): { readonly id: string; readonly saved: SavedSnapshot } {
    if (this.#step.wants !== 'nothing' || this.#saved === undefined) throw bad('is truncated');
    return { id: this.#step.id, saved: this.#saved };
  }

  /** Removes and returns the next field, or undefined if it has not fully arrived. */
  #take(): Buffer | undefined {
    const wanted = this.#wantedBytes();
    if (wanted === undefined) {
      if (this.#waitingBytes > 0) throw bad('has bytes after its end');
      return undefined;
    }
    if (this.#waitingBytes < wanted) {
      this.#refuseEarly();
      return undefined;
    }
    const [first] = this.#waiting;
    const whole = first !== undefined && first.length >= wanted ? first : Buffer.concat(this.#waiting);
    const rest = whole === first ? this.#waiting.slice(1) : [];
    this.#waiting = whole.length === wanted ? rest : [whole.subarray(wanted), ...rest];
    this.#waitingBytes -= wanted;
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
      case 'hash':
        return hashBytes;
      case 'nothing':
        return undefined;
      default:
        return step satisfies never;
    }
  }

  /** Rejects wrong magic bytes without waiting for more input. */
  #refuseEarly(): void {
    if (this.#step.wants !== 'start') return;
    const known = Buffer.concat(this.#waiting).subarray(0, magic.length);
    if (!known.equals(magic.subarray(0, known.length))) throw bad('is not a saved snapshot');
  }

  #took(taken: Buffer): void {
    const step = this.#step;
    if (step.wants !== 'hash') this.#hash.update(taken);
    switch (step.wants) {
      case 'start':
        this.#refuseOther(taken);
        this.#start = Buffer.from(taken);
        this.#step = { wants: 'head', bytes: taken.readUInt32BE(5) };
        return;
      case 'head':
        this.#saved = savedOf(taken);
        this.#events.onHead(this.#saved, sha256(Buffer.concat([this.#start, taken])));
        this.#step = { wants: 'length' };
        return;
      case 'length':
        this.#begin(taken.readUInt32BE());
        return;
      case 'chunk':
        this.#chunk(taken);
        return;
      case 'hash': {
        const hash = this.#hash.digest();
        if (!timingSafeEqual(hash, taken)) throw bad('was changed: its hash differs');
        this.#step = { wants: 'nothing', id: hash.toString('hex') };
        return;
      }
      case 'nothing':
        return;
      default:
        step satisfies never;
    }
  }

  #refuseOther(start: Buffer): void {
    if (!start.subarray(0, magic.length).equals(magic)) throw bad('is not a saved snapshot');
    if (start[4] !== format) throw bad(`has format ${start[4]}; this version reads format ${format}`);
    const length = start.readUInt32BE(5);
    if (length > savedHeadBytesMax)
      throw bad(`has a header of ${length} bytes, at most ${savedHeadBytesMax} are allowed`);
  }

  #begin(length: number): void {
    const expected = chunksOf(this.#saved?.bytes ?? 0);
    if (length === 0) {
      if (this.#chunks !== expected) throw bad(`has ${this.#chunks} chunks, but its header declares ${expected}`);
      this.#step = { wants: 'hash' };
      return;
    }
    if (this.#chunks === expected) throw bad(`has more than the ${expected} chunks that its header declares`);
    const isLast = this.#chunks === expected - 1;
    const plain = isLast ? (this.#saved?.bytes ?? 0) - this.#plainBytes : savedChunkBytes;
    if (length !== plain + recordOverheadBytes) throw bad(`has a chunk with an unexpected size of ${length} bytes`);
    this.#step = { wants: 'chunk', bytes: length };
  }

  #chunk(sealed: Buffer): void {
    const expected = chunksOf(this.#saved?.bytes ?? 0);
    this.#events.onChunk?.(sealed, { number: this.#chunks, isLast: this.#chunks === expected - 1 });
    this.#chunks++;
    this.#plainBytes += sealed.length - recordOverheadBytes;
    this.#step = { wants: 'length' };
  }
}

function savedOf(body: Buffer): SavedSnapshot {
  try {
    // Copy the buffer, because the decoded `seal` field keeps a reference to it.
    return savedSnapshotCodec.decode(Buffer.from(body));
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new LockstepError('invalid-input', 'the file has a malformed header', { cause });
  }
}

function bad(how: string): LockstepError {
  return new LockstepError('invalid-input', `the file ${how}`);
}
