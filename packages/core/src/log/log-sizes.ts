import type { Entry } from '../raft/types.ts';

/** The log's size is sampled after this many entries or bytes, whichever comes first. */
const logSizeSampleIntervalEntries = 256;
const logSizeSampleIntervalBytes = 256 * 1024;
/** Estimated disk space of an entry beyond its data: the record's header, its key and LevelDB's index. */
const storedEntryOverheadBytes = 48;

interface Sample {
  readonly index: number;
  /** Running total of the entries through `index`. */
  readonly totalBytes: number;
}

/** Estimates the disk space of ranges of the log, from a running total that is sampled at intervals. */
export class LogSizeIndex {
  /** Ascending. The first sample is at or before the start of the log. */
  #samples: Sample[];
  #lastIndex: number;
  #totalBytes = 0;

  /** @param floor - Index of the last compacted entry. */
  constructor(floor: number) {
    this.#samples = [{ index: floor, totalBytes: 0 }];
    this.#lastIndex = floor;
  }

  /** Counts an entry, unless its index was counted before. */
  add({ index, data }: Entry): void {
    if (index <= this.#lastIndex) return;
    this.#lastIndex = index;
    this.#totalBytes += data.length + storedEntryOverheadBytes;
    const last = this.#samples.at(-1);
    const isDue =
      last === undefined ||
      index - last.index >= logSizeSampleIntervalEntries ||
      this.#totalBytes - last.totalBytes >= logSizeSampleIntervalBytes;
    if (isDue) this.#samples.push({ index, totalBytes: this.#totalBytes });
  }

  /** Returns the size of the entries after `index`. It may be too high by one sample interval. */
  getBytesAfter(index: number): number {
    if (index >= this.#lastIndex) return 0;
    return this.#totalBytes - this.#findLast((sample) => sample.index <= index).totalBytes;
  }

  /** Returns the highest sampled index after which at least `bytes` remain, or the oldest one if the log is smaller. */
  findIndexKeeping(bytes: number): number {
    return this.#findLast((sample) => this.#totalBytes - sample.totalBytes >= bytes).index;
  }

  /** Forgets the entries through `index`. */
  dropThrough(index: number): void {
    const totalBytes = this.#totalBytes - this.getBytesAfter(index);
    this.#samples = [{ index, totalBytes }, ...this.#samples.filter((sample) => sample.index > index)];
    this.#lastIndex = Math.max(this.#lastIndex, index);
  }

  /** Returns the last sample of the prefix that satisfies `isInPrefix`, or the first sample if none does. */
  #findLast(isInPrefix: (sample: Sample) => boolean): Sample {
    let low = 0;
    let high = this.#samples.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const sample = this.#samples[middle];
      if (sample !== undefined && isInPrefix(sample)) low = middle;
      else high = middle - 1;
    }
    return this.#samples[low] ?? { index: this.#lastIndex, totalBytes: this.#totalBytes };
  }
}
