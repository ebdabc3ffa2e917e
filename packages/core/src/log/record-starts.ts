/** A sorted list of the first entry index of each log record. */
export class LogRecordStartIndexList {
  readonly #starts: number[];

  constructor(starts: readonly number[]) {
    this.#starts = [...starts];
  }

  push(start: number): void {
    this.#starts.push(start);
  }

  /** Returns the greatest start index at or before `index`, or undefined if there is none. */
  findStart(index: number): number | undefined {
    return this.#starts[this.#findPosition(index)];
  }

  /** Removes and returns the start indexes at or after `index`. */
  truncateFrom(index: number): readonly number[] {
    return this.#starts.splice(this.#findPosition(index - 1) + 1);
  }

  /** Removes and returns the start indexes before `index`. */
  dropBefore(index: number): readonly number[] {
    return this.#starts.splice(0, this.#findPosition(index - 1) + 1);
  }

  /** Finds the last record that starts at or before `index` by binary search. Returns -1 if there is none. */
  #findPosition(index: number): number {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#starts[middle] ?? 0) <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
