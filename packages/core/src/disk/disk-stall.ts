import { diskStallCooldownElectionTimeouts } from '../limits.ts';
import type { LogStore } from '../log/log-store.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

export interface DiskStallDetectorOptions {
  readonly store: Pick<LogStore, 'stats'>;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
}

/**
 * Detects disk stalls: log writes that take longer than half the minimum election timeout. This threshold gives a
 * stalled leader time to transfer leadership before its followers start an election.
 */
export class DiskStallDetector {
  readonly #options: DiskStallDetectorOptions;
  #isStalled = false;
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

  /** Whether the disk has had no recent stall. While this is false, the node delays starting elections. */
  get isStable(): boolean {
    const { clock } = this.#options;
    return !this.#isStalled && clock.nowMs() - this.#stalledMs >= this.#timeoutMs * diskStallCooldownElectionTimeouts;
  }

  /** Checks the age of the oldest pending write. Call once per tick. */
  tick(): void {
    const { store, clock, log } = this.#options;
    const { oldestPendingMs } = store.stats();
    const isStalled = oldestPendingMs > this.#timeoutMs / 2;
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
