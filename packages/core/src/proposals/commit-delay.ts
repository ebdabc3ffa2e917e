import type { LogIndex } from '@lockstep/contract/ids';
import type { Clock } from '../clocks/timings.ts';

/** With fewer concurrent transactions than this, the leader never waits, like PostgreSQL's `commit_siblings`. */
const concurrentTransactionsMin = 16;
/** An entry with this many transactions is appended at once, because its fixed cost is already small for each. */
const targetTransactionsMax = 64;
/** Longest delay of a transaction. */
const delayMsMax = 10;
/** Time for which an entry counts toward the estimate of the concurrency. */
const historyMs = 250;

interface RecentEntry {
  readonly index: LogIndex;
  readonly transactions: number;
  readonly appendedMs: number;
  /** The transactions that were waiting or uncommitted when the entry was appended, including its own. */
  readonly concurrent: number;
}

/**
 * Decides whether the leader waits for more transactions before it appends an entry, like PostgreSQL's `commit_delay`.
 * Each entry costs every node an fsync and several messages, however few transactions it has.
 *
 * The leader waits for half of the transactions that it has recently seen at one time. That number cannot exceed the
 * cluster's concurrent writes, so the other half can proceed meanwhile, and a few clients never wait. A delay is no
 * longer than the latest commit took, so it stays short on fast machines.
 */
export class CommitDelay {
  readonly #clock: Clock;
  readonly #wake: () => void;
  /** Oldest first, with falling concurrency. */
  #recent: RecentEntry[] = [];
  /** Oldest first. */
  readonly #uncommitted: RecentEntry[] = [];
  /** Time from the append of the latest committed entry to its commit. */
  #commitMs = 0;
  #cancelTimer: (() => void) | undefined;

  /** @param wake - Called when a delay ends. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Records the commit index. Call it in every loop iteration. */
  observeCommit(commit: LogIndex): void {
    while (this.#uncommitted[0] !== undefined && this.#uncommitted[0].index <= commit) {
      this.#commitMs = this.#clock.nowMs() - this.#uncommitted[0].appendedMs;
      this.#uncommitted.shift();
    }
  }

  /**
   * Reports whether the queued transactions should wait. If so, `wake` is called when they may wait no longer.
   *
   * @param sinceMs - When the first of them was queued.
   */
  shouldWait(waiting: number, sinceMs: number): boolean {
    const nowMs = this.#clock.nowMs();
    while (this.#recent[0] !== undefined && nowMs - this.#recent[0].appendedMs >= historyMs) this.#recent.shift();
    const concurrent = this.#recent[0]?.concurrent ?? 0;
    if (concurrent < concurrentTransactionsMin) return false;
    if (waiting >= Math.min(concurrent / 2, targetTransactionsMax)) return false;
    const remainingMs = sinceMs + Math.min(this.#commitMs, delayMsMax) - nowMs;
    // A timer cannot wait for less than a millisecond.
    if (remainingMs < 1) return false;
    this.#cancelTimer ??= this.#clock.setTimer(Math.floor(remainingMs), () => {
      this.#cancelTimer = undefined;
      this.#wake();
    });
    return true;
  }

  /** @param stillWaiting - The queued transactions that did not fit in the entry. */
  recordEntry(index: LogIndex, transactions: number, stillWaiting: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const appendedMs = this.#clock.nowMs();
    const concurrent = this.#uncommitted.reduce((sum, entry) => sum + entry.transactions, transactions + stillWaiting);
    const entry = { index, transactions, appendedMs, concurrent };
    // Only an entry with more concurrency than all later ones can be the maximum.
    this.#recent = [...this.#recent.filter((one) => one.concurrent > concurrent), entry];
    this.#uncommitted.push(entry);
  }

  /** Forgets all entries. Call it when this node is not the leader, because another leader can replace them. */
  reset(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#recent.length = 0;
    this.#uncommitted.length = 0;
  }
}
