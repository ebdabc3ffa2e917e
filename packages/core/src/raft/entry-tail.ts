import { compactBytes } from '@lockstep/contract/compact-bytes';
import { LogIndex } from '@lockstep/contract/ids';
import { entryOverheadBytes } from './limits.ts';
import type { Entry } from './types.ts';

/** Minimum number of evicted slots before the array is shrunk, to amortize the cost of copying. */
const compactSlotsMin = 1024;

export interface EntrySlice {
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/** The newest entries of the log, held in memory: everything from `firstIndex` to the log's last index. */
export class InMemoryLogTail {
  #entries: (Entry | undefined)[] = [];
  /** Array position of the first entry. The entries before it have been evicted. */
  #head = 0;
  #firstIndex: LogIndex;
  #bytes = 0;

  /** `nextIndex` is the index of the entry that will be pushed first. */
  constructor(nextIndex: LogIndex) {
    this.#firstIndex = nextIndex;
  }

  /** Index of the first entry in memory, or the log's last index + 1 if there is none. */
  get firstIndex(): LogIndex {
    return this.#firstIndex;
  }

  get nextIndex(): LogIndex {
    return LogIndex(this.#firstIndex + this.#entries.length - this.#head);
  }

  get bytes(): number {
    return this.#bytes;
  }

  push(entry: Entry): void {
    if (entry.index !== this.nextIndex) {
      throw new Error(`entry ${entry.index} does not follow the log's last index ${this.nextIndex - 1}`);
    }
    const data = compactBytes(entry.data);
    this.#entries.push(data === entry.data ? entry : { ...entry, data });
    this.#bytes += getEntrySize(entry);
  }

  at(index: LogIndex): Entry | undefined {
    return index < this.#firstIndex ? undefined : this.#entries[this.#head + index - this.#firstIndex];
  }

  /**
   * Returns the entries in [from, until), limited to `bytesMax` but always including the first. `from` must be in
   * memory.
   */
  slice(range: { readonly from: LogIndex; readonly until: LogIndex; readonly bytesMax: number }): EntrySlice {
    const entries: Entry[] = [];
    let bytes = 0;
    let slot = this.#head + range.from - this.#firstIndex;
    const stop = Math.min(this.#head + range.until - this.#firstIndex, this.#entries.length);
    for (; slot < stop; slot += 1) {
      const entry = this.#entries[slot];
      if (entry === undefined) break;
      const size = getEntrySize(entry);
      if (entries.length > 0 && bytes + size > range.bytesMax) break;
      entries.push(entry);
      bytes += size;
    }
    return { entries, bytes };
  }

  truncateFrom(index: LogIndex): void {
    while (this.nextIndex > index && this.#entries.length > this.#head) {
      const entry = this.#entries.pop();
      if (entry !== undefined) this.#bytes -= getEntrySize(entry);
    }
    // All entries in memory were truncated, so the next entry to add has this index.
    if (this.nextIndex > index) this.reset(index);
  }

  /** Evicts the oldest entries until at most `bytesMax` bytes remain, but none after index `limit`. */
  evict(limit: LogIndex, bytesMax: number): void {
    while (this.#bytes > bytesMax && this.#firstIndex <= limit && this.#head < this.#entries.length) this.#evictFirst();
    this.#shrink();
  }

  /** Discards all entries up to and including `index`. */
  dropThrough(index: LogIndex): void {
    while (this.#firstIndex <= index && this.#head < this.#entries.length) this.#evictFirst();
    if (this.#firstIndex <= index) this.reset(LogIndex(index + 1));
    this.#shrink();
  }

  reset(nextIndex: LogIndex): void {
    this.#entries = [];
    this.#head = 0;
    this.#firstIndex = nextIndex;
    this.#bytes = 0;
  }

  #evictFirst(): void {
    const entry = this.#entries[this.#head];
    if (entry !== undefined) this.#bytes -= getEntrySize(entry);
    this.#entries[this.#head] = undefined;
    this.#head += 1;
    this.#firstIndex = LogIndex(this.#firstIndex + 1);
  }

  #shrink(): void {
    if (this.#head < compactSlotsMin || this.#head * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#head);
    this.#head = 0;
  }
}

export function getEntrySize(entry: Entry): number {
  return entry.data.length + entryOverheadBytes;
}

export function sumEntrySizes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += getEntrySize(entry);
  return bytes;
}
