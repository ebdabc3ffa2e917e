import { LogIndex, Term } from '@lockstep/contract/ids';

/** A run of consecutive log entries with the same term. */
export interface SameTermEntryRange {
  readonly firstIndex: LogIndex;
  readonly term: Term;
}

/**
 * Run-length encoded terms of the log, from the snapshot index to the last entry. A few runs cover millions of entries,
 * so term lookups never read the disk.
 */
export class RunLengthEncodedTerms {
  #base: SameTermEntryRange;
  #runs: SameTermEntryRange[] = [];

  /** `base` holds the index and term immediately before the first entry. */
  constructor(base: SameTermEntryRange, runs: readonly SameTermEntryRange[]) {
    this.#base = base;
    for (const run of runs) this.#append(run);
  }

  /** Term of the last entry, or of the snapshot if the log is empty. */
  get lastTerm(): Term {
    return (this.#runs.at(-1) ?? this.#base).term;
  }

  /** Returns the term at `index`, or undefined if it precedes the snapshot. `index` must not exceed the last index. */
  at(index: LogIndex): Term | undefined {
    for (let position = this.#runs.length - 1; position >= 0; position -= 1) {
      const run = this.#runs[position];
      if (run !== undefined && run.firstIndex <= index) return run.term;
    }
    return index === this.#base.firstIndex ? this.#base.term : undefined;
  }

  /** Records that an entry with `term` was appended at `index`. */
  extend(index: LogIndex, term: Term): void {
    if (term !== this.lastTerm || this.#runs.length === 0) this.#append({ firstIndex: index, term });
  }

  /**
   * Finds the last entry at or before `index` whose term is at most `term`. If the search reaches compacted entries,
   * the result has term 0 (unknown), and its position is only an upper bound.
   */
  findConflictByTerm(index: LogIndex, term: Term): { readonly index: LogIndex; readonly term: Term } {
    let from = index;
    for (let position = this.#runs.length - 1; position >= 0; position -= 1) {
      const run = this.#runs[position];
      if (run === undefined || run.firstIndex > from) continue;
      if (run.term <= term) return { index: from, term: run.term };
      from = LogIndex(run.firstIndex - 1);
    }
    if (from < this.#base.firstIndex) return { index: from, term: Term(0) };
    if (this.#base.term <= term) return { index: from, term: this.#base.term };
    return { index: LogIndex(Math.max(from - 1, 0)), term: Term(0) };
  }

  /** Discards the terms at and after `index`. */
  truncateFrom(index: LogIndex): void {
    while (this.#runs.length > 0 && (this.#runs.at(-1)?.firstIndex ?? 0) >= index) this.#runs.pop();
  }

  /** Discards the terms before `base`, the new snapshot position. `last` is the log's last index. */
  compact(base: SameTermEntryRange, last: LogIndex): void {
    const retained = this.#runs.filter((run) => run.firstIndex > base.firstIndex);
    const next = LogIndex(base.firstIndex + 1);
    const split = this.#runs.findLast((run) => run.firstIndex <= base.firstIndex);
    // If the entries just after `base` have the same term as `base`, keep a record of their term.
    const isSplit = split !== undefined && next <= last && retained[0]?.firstIndex !== next;
    this.#runs = isSplit ? [{ firstIndex: next, term: split.term }, ...retained] : retained;
    this.#base = base;
  }

  reset(base: SameTermEntryRange): void {
    this.#base = base;
    this.#runs = [];
  }

  #append(run: SameTermEntryRange): void {
    const last = this.#runs.at(-1);
    const isOrdered = last === undefined ? run.firstIndex > this.#base.firstIndex : run.firstIndex > last.firstIndex;
    if (!isOrdered || run.term < this.lastTerm) {
      throw new Error(`log terms decreased: term ${run.term} at index ${run.firstIndex} after term ${this.lastTerm}`);
    }
    this.#runs.push(run);
  }
}
