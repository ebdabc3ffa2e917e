import { LogIndex, Term } from '@lockstep/contract/ids';
import { InMemoryLogTail, type EntrySlice } from './entry-tail.ts';
import { type SameTermEntryRange, RunLengthEncodedTerms } from './term-runs.ts';
import type { Entry, SnapshotMeta } from './types.ts';

/** Summary of the entries in the log store at startup. */
export interface StoredLogSummary {
  readonly lastIndex: LogIndex;
  readonly termRuns: readonly SameTermEntryRange[];
  /** The newest entries, ending at `lastIndex`. */
  readonly tail: readonly Entry[];
}

/** The log's part of a `PersistBatch`: a truncation, entries or a snapshot. */
export interface LogWrite {
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
}

/** A pending write. Once it completes, the log is durable up to `lastIndex`. */
interface InFlightWrite {
  readonly sequence: number;
  lastIndex: LogIndex;
}

const noEntries: readonly Entry[] = [];

/**
 * A node's view of the Raft log, including entries that are not yet durable. Committed entries never change.
 *
 * `handedOut` is the last index that `ready()` returned for apply. Invariants: snapshot index ≤ handedOut ≤ min(commit,
 * stable), and commit ≤ last.
 */
export class RaftLog {
  readonly #runs: RunLengthEncodedTerms;
  readonly #tail: InMemoryLogTail;
  /** Index immediately before the log's first entry. */
  #snapshotIndex: LogIndex;
  #last: LogIndex;
  #commit: LogIndex;
  #handedOut: LogIndex;
  /** Last index known to be durable. */
  #stable: LogIndex;
  /** Last index passed to the driver for writing. */
  #written: LogIndex;
  /** Last index that the log store will have once all pending writes have completed. */
  #storeLast: LogIndex;
  #truncateFrom: LogIndex | undefined;
  #snapshotToWrite: SnapshotMeta | undefined;
  /** Sequence number of the in-flight write of a restored snapshot; 0 if none. */
  #snapshotSequence = 0;
  #writes: InFlightWrite[] = [];

  constructor(options: {
    readonly snapshot: SnapshotMeta;
    readonly stored: StoredLogSummary;
    readonly commit: LogIndex;
    readonly applied: LogIndex;
  }) {
    const { snapshot, stored } = options;
    this.#snapshotIndex = snapshot.index;
    this.#runs = new RunLengthEncodedTerms({ firstIndex: snapshot.index, term: snapshot.term }, stored.termRuns);
    this.#last = LogIndex(Math.max(stored.lastIndex, snapshot.index));
    // Use the applied index if it is higher. Every applied entry is committed, but the stored commit index may lag.
    this.#commit = LogIndex(Math.max(options.commit, options.applied, snapshot.index));
    if (this.#commit > this.#last) {
      throw new Error(`log lost: committed or applied up to ${this.#commit}, but the log ends at ${this.#last}`);
    }
    if (options.applied < snapshot.index) {
      throw new Error(`log lost: applied up to ${options.applied}, but the log begins after ${snapshot.index}`);
    }
    this.#handedOut = options.applied;
    this.#stable = this.#last;
    this.#written = this.#last;
    this.#storeLast = this.#last;
    this.#tail = new InMemoryLogTail(stored.tail[0]?.index ?? LogIndex(this.#last + 1));
    for (const entry of stored.tail) this.#tail.push(entry);
    if (this.#tail.nextIndex !== this.#last + 1 || this.#tail.firstIndex <= this.#snapshotIndex) {
      throw new Error(
        `the stored tail must end at the log's last index ${this.#last} and begin after ${this.#snapshotIndex}`,
      );
    }
  }

  get firstIndex(): LogIndex {
    return LogIndex(this.#snapshotIndex + 1);
  }

  get lastIndex(): LogIndex {
    return this.#last;
  }

  get lastTerm(): Term {
    return this.#runs.lastTerm;
  }

  get commit(): LogIndex {
    return this.#commit;
  }

  get stable(): LogIndex {
    return this.#stable;
  }

  get handedOut(): LogIndex {
    return this.#handedOut;
  }

  /** Index of the first entry in memory. */
  get tailFirstIndex(): LogIndex {
    return this.#tail.firstIndex;
  }

  get tailBytes(): number {
    return this.#tail.bytes;
  }

  /** True while a restored snapshot is not yet durable. */
  get isRestoring(): boolean {
    return this.#snapshotToWrite !== undefined || this.#snapshotSequence !== 0;
  }

  /** Returns the term at `index`, or undefined if the index is outside the log. */
  termAt(index: LogIndex): Term | undefined {
    return index > this.#last ? undefined : this.#runs.at(index);
  }

  matches(index: LogIndex, term: Term): boolean {
    return this.termAt(index) === term;
  }

  /** Returns true if a log ending at `lastIndex` and `lastTerm` is at least as up to date as this one (Raft §5.4.1). */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.#last);
  }

  /**
   * Returns the last position at or before `index` whose term is at most `term`, which is the last point where another
   * log may match. The returned term is 0 if unknown.
   */
  findConflictByTerm(index: LogIndex, term: Term): { readonly index: LogIndex; readonly term: Term } {
    return index > this.#last ? { index, term: Term(0) } : this.#runs.findConflictByTerm(index, term);
  }

  append(entry: Entry): void {
    this.#tail.push(entry);
    this.#runs.extend(entry.index, entry.term);
    this.#last = entry.index;
  }

  /**
   * Appends a leader's entries, skipping those already present and truncating the log at the first conflict. The
   * preceding entry must match.
   *
   * @throws If a committed entry conflicts. Some node's log is then corrupt, and the process must stop.
   */
  merge(entries: readonly Entry[]): void {
    let position = 0;
    let entry = entries[position];
    while (entry !== undefined && this.matches(entry.index, entry.term)) {
      position += 1;
      entry = entries[position];
    }
    if (entry === undefined) return;
    if (entry.index <= this.#last) this.#truncateAt(entry.index);
    for (; entry !== undefined; entry = entries[position]) {
      this.append(entry);
      position += 1;
    }
  }

  commitTo(index: LogIndex): void {
    if (index <= this.#commit) return;
    if (index > this.#last) {
      throw new Error(
        `log lost: the leader committed up to ${index}, but the log ends at ${this.#last} and was longer`,
      );
    }
    this.#commit = index;
  }

  /** Returns the entries in [from, until), limited to `bytesMax`. `from` must be in memory. */
  slice(range: { readonly from: LogIndex; readonly until: LogIndex; readonly bytesMax: number }): EntrySlice {
    return this.#tail.slice(range);
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#tail.at(index);
  }

  /** Exclusive upper bound of the entries that can be applied, which must be committed and locally durable. */
  get applicableUntil(): LogIndex {
    return LogIndex(Math.min(this.#commit, this.#stable) + 1);
  }

  handedOutTo(index: LogIndex): void {
    this.#handedOut = index;
  }

  get hasWrite(): boolean {
    return this.#snapshotToWrite !== undefined || this.#written < this.#last;
  }

  /**
   * Returns the changes that are not yet written, and marks them as write number `sequence`. A snapshot is always
   * written on its own, because it resets the log.
   */
  takeWrite(sequence: number): LogWrite {
    const snapshot = this.#snapshotToWrite;
    if (snapshot !== undefined) {
      this.#snapshotToWrite = undefined;
      this.#snapshotSequence = sequence;
      this.#writes.push({ sequence, lastIndex: snapshot.index });
      return { truncateFrom: undefined, entries: noEntries, snapshot };
    }
    if (this.#written === this.#last) return { truncateFrom: undefined, entries: noEntries, snapshot: undefined };
    const truncateFrom = this.#truncateFrom;
    const range = {
      from: LogIndex(this.#written + 1),
      until: LogIndex(this.#last + 1),
      bytesMax: Number.MAX_SAFE_INTEGER,
    };
    const { entries } = this.#tail.slice(range);
    this.#writes.push({ sequence, lastIndex: this.#last });
    this.#truncateFrom = undefined;
    this.#written = this.#last;
    this.#storeLast = this.#last;
    return { truncateFrom, entries, snapshot: undefined };
  }

  /** Marks all writes up to `sequence` as durable. */
  persisted(sequence: number): void {
    let done = 0;
    for (const write of this.#writes) {
      if (write.sequence > sequence) break;
      if (write.lastIndex > this.#stable) this.#stable = write.lastIndex;
      done += 1;
    }
    this.#writes.splice(0, done);
    if (this.#snapshotSequence !== 0 && this.#snapshotSequence <= sequence) this.#snapshotSequence = 0;
  }

  /** Discards all entries and restarts the log after `snapshot`, which must be ahead of the commit index. */
  restore(snapshot: SnapshotMeta): void {
    if (snapshot.index <= this.#commit)
      throw new Error(`snapshot at ${snapshot.index} is not ahead of commit ${this.#commit}`);
    // The uncommitted entries are being discarded, so stop treating them as durable.
    this.#clampStableIndex(this.#commit);
    this.#runs.reset({ firstIndex: snapshot.index, term: snapshot.term });
    this.#tail.reset(LogIndex(snapshot.index + 1));
    this.#snapshotIndex = snapshot.index;
    this.#last = snapshot.index;
    this.#commit = snapshot.index;
    this.#handedOut = snapshot.index;
    this.#written = snapshot.index;
    this.#storeLast = snapshot.index;
    this.#truncateFrom = undefined;
    this.#snapshotToWrite = snapshot;
  }

  /** Discards the entries through `at.firstIndex` after the store has compacted them. */
  compact(at: SameTermEntryRange): void {
    if (at.firstIndex <= this.#snapshotIndex) return;
    if (at.firstIndex > this.#handedOut) {
      throw new Error(`compacted up to ${at.firstIndex}, but only ${this.#handedOut} was handed out`);
    }
    if (this.termAt(at.firstIndex) !== at.term) {
      throw new Error(`compacted at ${at.firstIndex} with term ${at.term}, but that entry has another term`);
    }
    this.#runs.compact(at, this.#last);
    this.#tail.dropThrough(at.firstIndex);
    this.#snapshotIndex = at.firstIndex;
  }

  /**
   * Shrinks the in-memory tail to `bytesMax`. Entries not yet returned for apply are kept, because they may not be
   * durable.
   */
  evict(bytesMax: number): void {
    if (this.#tail.bytes > bytesMax) this.#tail.evict(this.#handedOut, bytesMax);
  }

  #truncateAt(index: LogIndex): void {
    if (index <= this.#commit) {
      throw new Error(
        `log corrupt: the leader's entry at ${index} conflicts with a committed entry (commit ${this.#commit})`,
      );
    }
    this.#tail.truncateFrom(index);
    this.#runs.truncateFrom(index);
    const last = LogIndex(index - 1);
    this.#last = last;
    if (this.#written > last) this.#written = last;
    if (this.#storeLast > last && (this.#truncateFrom === undefined || this.#truncateFrom > index))
      this.#truncateFrom = index;
    this.#clampStableIndex(last);
  }

  /**
   * Limits the durable index to `last` after a truncation. Pending writes get the same limit. Otherwise, an old write
   * could complete and wrongly mark new entries at the same indexes as durable.
   */
  #clampStableIndex(last: LogIndex): void {
    if (this.#stable > last) this.#stable = last;
    for (const write of this.#writes) if (write.lastIndex > last) write.lastIndex = last;
  }
}
