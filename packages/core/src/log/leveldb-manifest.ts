import { LockstepError } from '@lockstep/contract/errors';

/** Maps the file number of each LevelDB table in use to its size in bytes. */
export type LevelDbTableSizesByFileNumber = ReadonlyMap<number, number>;

/*
 * A manifest is a log of version edits (db/version_edit.cc), each a list of tagged fields. Only added and deleted
 * tables are parsed; other fields are skipped.
 */
const comparator = 1;
const logNumber = 2;
const nextFileNumber = 3;
const lastSequence = 4;
const compactPointer = 5;
const deletedTable = 6;
const newTable = 7;
const previousLogNumber = 9;

/**
 * Replays the changes recorded in a LevelDB manifest and returns the tables in use. Throws if a record is malformed.
 */
export function listLiveTables(file: string, edits: readonly Uint8Array[]): LevelDbTableSizesByFileNumber {
  const live = new Map<number, number>();
  for (const edit of edits) applyEdit(live, new LevelDbFieldReader(file, edit));
  return live;
}

function applyEdit(live: Map<number, number>, fields: LevelDbFieldReader): void {
  while (!fields.isAtEnd) {
    const tag = fields.varint();
    switch (tag) {
      case comparator:
        fields.skipBytes();
        break;
      case logNumber:
      case nextFileNumber:
      case lastSequence:
      case previousLogNumber:
        fields.varint();
        break;
      case compactPointer:
        fields.varint();
        fields.skipBytes();
        break;
      case deletedTable:
        fields.varint();
        live.delete(fields.varint());
        break;
      case newTable: {
        fields.varint();
        const number = fields.varint();
        live.set(number, fields.varint());
        fields.skipBytes();
        fields.skipBytes();
        break;
      }
      default:
        throw fields.createError(`has an edit with the unknown field ${tag}`);
    }
  }
}

/** Reads LevelDB's varints and length-prefixed strings. */
export class LevelDbFieldReader {
  readonly #file: string;
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(file: string, bytes: Uint8Array, at = 0) {
    this.#file = file;
    this.#bytes = bytes;
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  get at(): number {
    return this.#at;
  }

  /** Reads a varint: seven bits per byte, least significant first. */
  varint(): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 70; scale *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) break;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    throw this.createError('has an unterminated varint');
  }

  /** Skips a length-prefixed string. */
  skipBytes(): void {
    this.skip(this.varint());
  }

  skip(length: number): void {
    this.#at += length;
    if (this.#at > this.#bytes.length) throw this.createError('has a truncated field');
  }

  createError(detail: string): LockstepError {
    return new LockstepError('corrupt', `${this.#file} is corrupt: it ${detail}`);
  }
}
