import { assert } from '@lockstep/contract/errors';
import { LogIndex, type Term } from '@lockstep/contract/ids';
import { logReplayReadBytesMax } from '../limits.ts';
import type { LogStore, StoredLog } from '../log/log-store.ts';
import type { StateMachine } from '../port.ts';
import type { Entry } from '../raft/types.ts';

export interface EntryApplierOptions {
  readonly store: LogStore;
  readonly machine: StateMachine;
  readonly stored: Pick<StoredLog, 'snapshot' | 'termRuns'>;
  /** Applied index of the state machine. */
  readonly applied: LogIndex;
  /** Highest log index known to be committed and stored at startup. */
  readonly known: LogIndex;
  /** Queues a callback for the next iteration of the driver loop. */
  readonly enter: (run: () => void) => void;
  readonly onApplied: (entries: readonly Entry[]) => void;
}

/**
 * Delivers committed entries to the state machine, in order and exactly once. If the state machine falls behind, for
 * example while sealed, the missed entries are read back from the log store.
 */
export class EntryApplier {
  readonly #options: EntryApplierOptions;
  /** Applied index of the state machine. */
  #applied: LogIndex;
  /** Highest index that is committed and locally durable. */
  #committedIndex: LogIndex;
  /** Last log index checked for `control` entries, which are delivered to the state machine even while it is sealed. */
  #controlIndex: LogIndex;
  /**
   * Indexes of membership entries whose resulting membership is not yet on disk. Applying entries pauses at the first
   * of them.
   */
  #unsaved: LogIndex[] = [];
  #isRefused = false;
  #isPaused = false;
  /** While the state machine yields, the entries with which it continues in the next loop iteration. */
  #backlog: readonly Entry[] | undefined;
  #isReading = false;
  readonly #terms: { readonly firstIndex: LogIndex; readonly term: Term }[];

  constructor(options: EntryApplierOptions) {
    this.#options = options;
    this.#applied = options.applied;
    this.#controlIndex = this.#applied;
    this.#committedIndex = options.known;
    const { snapshot, termRuns } = options.stored;
    const committed = termRuns.filter((run) => run.firstIndex <= options.known);
    this.#terms = [{ firstIndex: snapshot.index, term: snapshot.term }, ...committed];
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  get known(): LogIndex {
    return this.#committedIndex;
  }

  /** Whether the state machine is currently refusing entries. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /**
   * Delivers newly committed entries to the state machine. Delivery pauses at each index in `unsaved` until `saved`
   * reports that the new membership is on disk.
   *
   * @param when - `next-turn` applies the entries in the next loop iteration, after this one's I/O has started.
   */
  committed(entries: readonly Entry[], unsaved: readonly LogIndex[], when: 'now' | 'next-turn' = 'now'): void {
    const first = entries.at(0);
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return;
    assert(
      first.index === this.#committedIndex + 1,
      `entry ${first.index} was committed after ${this.#committedIndex}`,
    );
    for (const entry of entries) this.#recordTerm(entry);
    this.#unsaved.push(...unsaved);
    this.#committedIndex = last.index;
    this.#offerControl(entries);
    const deliver = (): void => {
      this.#offer(entries);
      this.advance();
    };
    if (when === 'now') deliver();
    else this.#options.enter(deliver);
  }

  /** Unblocks delivery once the membership at `index` is durable. */
  saved(index: LogIndex): void {
    this.#unsaved = this.#unsaved.filter((unsaved) => unsaved !== index);
    this.advance();
  }

  /** Retries entries that the state machine refused, for example after unseal. Does not undo `pause`. */
  resume(): void {
    this.#isRefused = false;
    this.advance();
  }

  /** Stops delivery until `unpause`, because entries applied during a state replacement would be lost. */
  pause(): void {
    this.#isPaused = true;
  }

  unpause(): void {
    this.#isPaused = false;
    this.advance();
  }

  /**
   * Sets the applied index after a snapshot is installed. The index can move backward only when a corrupt state is
   * replaced.
   */
  replaced(index: LogIndex): void {
    this.#applied = index;
    this.#controlIndex = LogIndex(Math.max(this.#controlIndex, index));
    // The old state may have been refusing entries. Clear the flag so that the new state receives them.
    this.#isRefused = false;
  }

  /** Records that the log was reset to start after a snapshot. */
  logReset(index: LogIndex, term: Term): void {
    this.#committedIndex = LogIndex(Math.max(this.#committedIndex, index));
    this.#terms.splice(0, this.#terms.length, { firstIndex: index, term });
  }

  /** Returns the term of a committed entry in the log, or of the last compacted entry. */
  termAt(index: LogIndex): Term {
    const run = this.#terms.findLast((candidate) => candidate.firstIndex <= index);
    assert(run !== undefined, `the term at ${index} was requested after compaction`);
    return run.term;
  }

  /** Like `termAt`, but returns undefined for a compacted or uncommitted index. */
  knownTermAt(index: LogIndex): Term | undefined {
    const isKnown = index <= this.#committedIndex && index >= (this.#terms[0]?.firstIndex ?? 0);
    return isKnown ? this.termAt(index) : undefined;
  }

  compacted(index: LogIndex): void {
    // Ignore this compaction if a newer snapshot was installed while it ran.
    if (index < (this.#terms[0]?.firstIndex ?? 0)) return;
    const term = this.termAt(index);
    const later = this.#terms.filter((run) => run.firstIndex > index);
    this.#terms.splice(0, this.#terms.length, { firstIndex: index, term }, ...later);
  }

  /** Reads undelivered entries from the log, if there are any. */
  advance(): void {
    const from = this.#nextUnread();
    if (this.#isReading || from === undefined) return;
    this.#isReading = true;
    const range = { from, until: LogIndex(this.#committedIndex + 1), bytesMax: logReplayReadBytesMax };
    this.#options.store.read(range, (entries) => this.#options.enter(() => this.#read(from, entries)));
  }

  #nextUnread(): LogIndex | undefined {
    if (this.#canApply() && this.#applied < this.#getApplyLimit()) return LogIndex(this.#applied + 1);
    return this.#controlIndex < this.#committedIndex ? LogIndex(this.#controlIndex + 1) : undefined;
  }

  #read(from: LogIndex, entries: readonly Entry[] | 'compacted'): void {
    this.#isReading = false;
    if (entries === 'compacted') {
      // The requested entries were compacted. That is legitimate only if a snapshot that covers them was installed
      // during the read.
      assert(from <= this.#applied, `entry ${from} was compacted before the state had it`);
    } else {
      this.#offerControl(entries);
      this.#offer(entries);
    }
    this.advance();
  }

  #offerControl(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.#controlIndex + 1) continue;
      this.#controlIndex = entry.index;
      if (entry.type === 'control') this.#options.machine.control(entry);
    }
  }

  #offer(entries: readonly Entry[]): void {
    if (this.#backlog !== undefined) this.#backlog = extendBacklog(this.#backlog, entries);
    if (!this.#canApply()) return;
    const until = this.#getApplyLimit();
    const next = entries.filter((entry) => entry.index > this.#applied && entry.index <= until);
    const last = next.at(-1);
    if (last === undefined || next.at(0)?.index !== this.#applied + 1) return;
    const outcome = this.#options.machine.apply(next);
    if (outcome === false) {
      this.#isRefused = true;
      return;
    }
    if (outcome !== true) return this.#yield(next, outcome.appliedCount);
    this.#applied = last.index;
    this.#options.onApplied(next);
  }

  #yield(entries: readonly Entry[], appliedCount: number): void {
    this.#applied = LogIndex(this.#applied + appliedCount);
    if (appliedCount > 0) this.#options.onApplied(entries.slice(0, appliedCount));
    this.#backlog = entries.slice(appliedCount);
    this.#options.enter(() => {
      const backlog = this.#backlog ?? [];
      this.#backlog = undefined;
      this.#offer(backlog);
      this.advance();
    });
  }

  #canApply(): boolean {
    return !this.#isRefused && !this.#isPaused && this.#backlog === undefined;
  }

  /** Returns the highest index that the state machine may apply. */
  #getApplyLimit(): LogIndex {
    const unsaved = this.#unsaved.reduce((least, index) => Math.min(least, index), Number.POSITIVE_INFINITY);
    return unsaved <= this.#committedIndex ? LogIndex(unsaved - 1) : this.#committedIndex;
  }

  #recordTerm(entry: Entry): void {
    if (this.#terms.at(-1)?.term !== entry.term) this.#terms.push({ firstIndex: entry.index, term: entry.term });
  }
}

/** Appends entries that follow the backlog and fit. Otherwise a busy node would read most entries back from its log. */
function extendBacklog(backlog: readonly Entry[], entries: readonly Entry[]): readonly Entry[] {
  if (entries[0]?.index !== (backlog.at(-1)?.index ?? 0) + 1) return backlog;
  const extended = [...backlog, ...entries];
  return extended.reduce((bytes, { data }) => bytes + data.length, 0) <= logReplayReadBytesMax ? extended : backlog;
}
