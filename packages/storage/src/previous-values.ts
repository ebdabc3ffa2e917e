import type { HashedRecord } from './state-hash.ts';
import type { VersionedValue } from './stored-value.ts';

/**
 * Maximum size of the earlier values that one log entry keeps in memory. Of further ones, it keeps only the hashes,
 * because one deletion can replace a gigabyte. Ordinary entries stay far below it.
 */
export const retainedValueBytesMax: number = 8 * 1024 * 1024;

/** The state before a log entry. It must not change while the entry is applied. */
export interface PreviousState {
  /** @param cache - Whether to add the value to the read cache. */
  readonly load: (fullKey: string, cache: 'add' | 'bypass') => VersionedValue | undefined;
  /** Returns a record's part of the state digest. */
  readonly hash: (fullKey: string, cell: VersionedValue) => Uint8Array;
}

/** A stored record, with its value or only the value's size. */
export type PreviousRecord = VersionedValue | RecordSummary;

interface RecordSummary extends HashedRecord {
  readonly value: undefined;
  readonly version: number;
  readonly bytes: number;
}

export function getValueBytes(record: PreviousRecord): number {
  return record.value === undefined ? record.bytes : record.value.length;
}

/**
 * Remembers the stored records that one log entry has loaded. It keeps their values up to `retainedValueBytesMax`. Of a
 * further record, it keeps what the digest and the quotas need if the entry replaces that record.
 */
export class PreviousValues {
  readonly #state: PreviousState;
  readonly #onLoad: (value: Uint8Array | undefined) => void;
  readonly #records = new Map<string, PreviousRecord | undefined>();
  #retainedBytes = 0;

  /** @param onLoad - Called for each value that is loaded, and again if it is hashed. */
  constructor(state: PreviousState, onLoad: (value: Uint8Array | undefined) => void) {
    this.#state = state;
    this.#onLoad = onLoad;
  }

  /** The keys that were looked up. An absent key has no record. */
  get records(): ReadonlyMap<string, PreviousRecord | undefined> {
    return this.#records;
  }

  find(fullKey: string): PreviousRecord | undefined {
    const known = this.#records.get(fullKey);
    if (known !== undefined || this.#records.has(fullKey)) return known;
    const isFull = this.#retainedBytes >= retainedValueBytesMax;
    // A large deletion would otherwise displace the values that requests read.
    const cell = this.#load(fullKey, isFull ? 'bypass' : 'add');
    const record = cell && (isFull ? this.#summarize(fullKey, cell) : this.#retain(cell));
    this.#records.set(fullKey, record);
    return record;
  }

  /** Records that a key is absent, without a lookup. */
  assumeAbsent(fullKey: string): void {
    if (!this.#records.has(fullKey)) this.#records.set(fullKey, undefined);
  }

  /** Returns a value's size, or undefined if the key is absent. */
  readBytes(fullKey: string): number | undefined {
    const record = this.find(fullKey);
    return record && getValueBytes(record);
  }

  /** Returns a value, and loads it again if it was not kept. */
  readValue(fullKey: string): Uint8Array | undefined {
    const record = this.find(fullKey);
    return record && (record.value ?? this.#load(fullKey, 'add')?.value);
  }

  #load(fullKey: string, cache: 'add' | 'bypass'): VersionedValue | undefined {
    const cell = this.#state.load(fullKey, cache);
    this.#onLoad(cell?.value);
    return cell;
  }

  #retain(cell: VersionedValue): PreviousRecord {
    this.#retainedBytes += cell.value.length;
    return cell;
  }

  #summarize(fullKey: string, cell: VersionedValue): PreviousRecord {
    this.#onLoad(cell.value);
    const hash = this.#state.hash(fullKey, cell);
    return { value: undefined, version: cell.version, bytes: cell.value.length, hash };
  }
}
