import {
  diskStallCooldownElectionTimeouts,
  hungDiskElectionTimeouts,
  unresponsiveDiskElectionTimeouts,
} from '../limits.ts';
import type { LogStore } from '../log/log-store.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

export interface DiskStallDetectorOptions {
  readonly store: Pick<LogStore, 'stats'>;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
}

/**
 * Detects disk stalls: a log write is pending, and the store completes nothing for half an election timeout.
 *
 * The detector counts ticks instead of reading a clock. The disk works in another thread, and the event loop handles
 * its completions between any two ticks. A blocked event loop or a paused process therefore adds one tick, however long
 * the delay is.
 */
export class DiskStallDetector {
  readonly #options: DiskStallDetectorOptions;
  #isStalled = false;
  #completedCalls = 0;
  #ticksWithoutProgress = 0;
  #stalledMs = Number.NEGATIVE_INFINITY;
  /** Number of stalls since the process started. */
  count = 0;

  constructor(options: DiskStallDetectorOptions) {
    this.#options = options;
  }

  /** Whether a pending write has exceeded the stall threshold. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Whether the current stall has lasted for `unresponsiveDiskElectionTimeouts`. */
  get isUnresponsive(): boolean {
    return this.#ticksWithoutProgress > this.#options.timings.electionTicks * unresponsiveDiskElectionTimeouts;
  }

  /** Whether the current stall has lasted for `hungDiskElectionTimeouts`. */
  get isHung(): boolean {
    return this.#ticksWithoutProgress > this.#options.timings.electionTicks * hungDiskElectionTimeouts;
  }

  /** Whether the disk has had no recent stall. While this is false, the node delays starting elections. */
  get isStable(): boolean {
    const { clock } = this.#options;
    return !this.#isStalled && clock.nowMs() - this.#stalledMs >= this.#timeoutMs * diskStallCooldownElectionTimeouts;
  }

  /** Checks the store's progress. Call once per tick. */
  tick(): void {
    const { store, clock, timings, log } = this.#options;
    const { oldestPendingMs, completedCalls } = store.stats();
    const isWaiting = oldestPendingMs > 0 && completedCalls === this.#completedCalls;
    this.#completedCalls = completedCalls;
    this.#ticksWithoutProgress = isWaiting ? this.#ticksWithoutProgress + 1 : 0;
    const isStalled = this.#ticksWithoutProgress >= timings.electionTicks / 2;
    if (isStalled) this.#stalledMs = clock.nowMs();
    if (isStalled === this.#isStalled) return;
    this.#isStalled = isStalled;
    if (isStalled) this.count++;
    log(isStalled ? 'disk-stalled' : 'disk-recovered', { oldestPendingMs });
  }

  get #timeoutMs(): number {
    const { tickMs, electionTicks } = this.#options.timings;
    return tickMs * electionTicks;
  }
}
