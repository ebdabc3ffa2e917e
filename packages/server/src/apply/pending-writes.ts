import type { LogIndex, Term } from '@lockstep/contract/ids';
import type { TransactionResult } from './apply-transaction.ts';
import type { EventNotifier } from './event-notifier.ts';
import { DeadlineTracker } from './wait.ts';

/**
 * Number of recent log entries whose results are cached. A follower may apply a write that it forwarded before the
 * leader tells it the write's log index, and must then look up the result.
 */
export const cachedApplyResultsMax = 1024;

/** The outcome of a proposed transaction, as known to this node. */
export type WriteOutcome =
  | TransactionResult
  /** The transaction was not applied: it never reached the log, or another entry was committed in its place. */
  | { readonly kind: 'not-appended'; readonly reason: string }
  | { readonly kind: 'unknown'; readonly reason: string };

interface Waiter {
  readonly term: Term;
  /** Position of the transaction in its log entry. */
  readonly ordinal: number;
  readonly done: (outcome: WriteOutcome) => void;
}

/** A caller that waits for a control entry to be committed. */
interface ControlWaiter {
  readonly index: LogIndex;
  readonly term: Term;
  readonly done: (isOurs: boolean) => void;
}

interface AppliedEntry {
  readonly term: Term;
  readonly results: readonly TransactionResult[];
}

/**
 * Tracks requests that wait for their transaction to be applied, and gives each its result. A transaction is identified
 * by the log position that the leader assigned to it.
 */
export class PendingWrites {
  /** Notifies subscribers of newly applied events. */
  readonly events: EventNotifier = {};
  /** Deadlines of all operations that wait for the log on this node. */
  readonly waits: DeadlineTracker = new DeadlineTracker();
  /** The writes that wait for an entry, by its log index. */
  readonly #waiting = new Map<number, Waiter[]>();
  /** The last applied entries, by log index. An entry can be applied before the leader's response names its index. */
  readonly #recent = new Map<number, AppliedEntry>();
  /** Pending reads, sorted by log index. */
  readonly #readers: { readonly index: LogIndex; readonly done: () => void }[] = [];
  #controls: ControlWaiter[] = [];
  #applied: number;

  constructor(applied: LogIndex) {
    this.#applied = applied;
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.#applied;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Calls `done` once the entry at `index` is applied. */
  whenApplied(index: LogIndex, done: () => void): void {
    if (index <= this.#applied) return done();
    const at = this.#readers.findLastIndex((reader) => reader.index <= index);
    this.#readers.splice(at + 1, 0, { index, done });
  }

  /** Calls `done` once with the outcome of the transaction that the leader appended at `position`. */
  wait(
    position: { readonly index: LogIndex; readonly term: Term; readonly ordinal: number },
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { index, term, ordinal } = position;
    const entry = this.#recent.get(index);
    if (entry !== undefined) return done(resolveOutcome(entry, term, ordinal));
    if (index <= this.#applied)
      return done({ kind: 'unknown', reason: 'the leader responded after the result was evicted' });
    const waiters = this.#waiting.get(index);
    if (waiters === undefined) this.#waiting.set(index, [{ term, ordinal, done }]);
    else waiters.push({ term, ordinal, done });
  }

  /** Calls `done` once `index` is committed, passing true if the committed entry has the given term. */
  whenControl(index: LogIndex, term: Term, done: (isOurs: boolean) => void): void {
    this.#controls.push({ index, term, done });
  }

  /**
   * Notifies callers that are waiting for `index` to commit. Must be called for every committed entry, even while the
   * node is sealed.
   */
  committed(index: LogIndex, term: Term): void {
    if (this.#controls.length === 0) return;
    const passed = this.#controls.filter((control) => control.index <= index);
    this.#controls = this.#controls.filter((control) => control.index > index);
    for (const control of passed) control.done(control.index === index && control.term === term);
  }

  /** Gives the writes of an applied entry their results, and releases the reads that waited for the entry. */
  entryApplied(index: LogIndex, term: Term, results: readonly TransactionResult[]): void {
    this.#applied = index;
    const entry = { term, results };
    this.#recent.set(index, entry);
    this.#recent.delete(index - cachedApplyResultsMax);
    const waiters = this.#waiting.get(index) ?? [];
    this.#waiting.delete(index);
    for (const waiter of waiters) waiter.done(resolveOutcome(entry, waiter.term, waiter.ordinal));
    this.#releaseReaders(index);
  }

  #releaseReaders(applied: LogIndex): void {
    let dueCount = 0;
    for (const reader of this.#readers) {
      if (reader.index > applied) break;
      dueCount++;
    }
    for (const reader of this.#readers.splice(0, dueCount)) reader.done();
  }

  /** Resolves pending writes up to `index` as unknown, because the installed snapshot may or may not include them. */
  snapshotInstalled(index: LogIndex): void {
    this.#applied = index;
    this.#recent.clear();
    this.events.listener?.onSnapshot();
    for (const [waitedIndex, waiters] of this.#waiting) {
      if (waitedIndex > index) continue;
      this.#waiting.delete(waitedIndex);
      for (const waiter of waiters)
        waiter.done({ kind: 'unknown', reason: 'a snapshot replaced the log entry of the write' });
    }
    this.#releaseReaders(index);
  }
}

function resolveOutcome(entry: AppliedEntry, term: Term, ordinal: number): WriteOutcome {
  if (entry.term !== term) return { kind: 'not-appended', reason: 'another entry was committed in its place' };
  return entry.results[ordinal] ?? { kind: 'unknown', reason: 'the entry holds no such transaction' };
}
