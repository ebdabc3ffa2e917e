import type { LogStore } from '../log/log-store.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

/**
 * Length of a stall after which a leader gives up leadership unconditionally, as a number of election timeouts. It is
 * well above the few seconds that an fsync can take on a busy shared disk.
 */
export const hungDiskElectionTimeouts = 10;
/**
 * Length of a stall after which a voter counts as unable to store, as a number of election timeouts. A silent voter
 * counts as unreachable after the same time.
 */
const unresponsiveDiskElectionTimeouts = 2;
/** How long a disk is treated as unhealthy after a stall, as a number of election timeouts. */
export const diskStallCooldownElectionTimeouts = 5;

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
