import type { StateIntegrityTracker } from './state-integrity.ts';

/** Read rate of the background integrity scan (scrub): 10 GB in 40 minutes, a small fraction of disk bandwidth. */
const scrubBytesPerSecond = 4 * 1024 * 1024;
/** Read rate of an urgent integrity scan, such as after a mismatch with a peer. It leaves CPU time for requests. */
const urgentScrubBytesPerSecond = 32 * 1024 * 1024;
/** Interval between the end of one integrity scan and the start of the next. */
const scrubIntervalMs = 6 * 3_600_000;
/** Delay before the first integrity scan, so that it does not compete with startup. */
const scrubInitialDelayMs = 600_000;
/** Delay after a scan that could not finish, for example for lack of disk space. */
const scrubRetryDelayMs = 10_000;
/** Interval at which the node checks whether to start an integrity scan. */
const scrubPollIntervalMs = 2_000;

export interface StateScrubberOptions {
  readonly integrity: Pick<StateIntegrityTracker, 'scan' | 'isDigestKnown' | 'corruption'>;
  readonly isUnsealed: () => boolean;
  readonly nowMs: () => number;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Periodically scans the whole state to detect silent disk corruption. Scans are rate-limited. A faster scan starts
 * early if the state digest is unknown or differs from a peer's digest.
 */
export class StateScrubber {
  readonly #options: StateScrubberOptions;
  #stopTimer: () => void = () => undefined;
  #inFlight: Promise<void> | undefined;
  #isClosed = false;
  #isUrgent = false;
  #dueMs: number;
  /** Number of completed integrity scans. */
  passes = 0;
  bytes = 0;

  constructor(options: StateScrubberOptions) {
    this.#options = options;
    this.#dueMs = options.nowMs() + scrubInitialDelayMs;
    this.#schedule();
  }

  /** Starts the next integrity scan as soon as possible, at the higher read rate. */
  requestUrgentScrub(): void {
    this.#isUrgent = true;
  }

  /** Stops the scrubber and waits for any running scan to end. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#inFlight;
  }

  #schedule(delayMs = scrubPollIntervalMs): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#options.setTimer(delayMs, () => {
      this.#inFlight = this.#scrubIfDue();
    });
  }

  async #scrubIfDue(): Promise<void> {
    const { integrity, isUnsealed: isOpen, nowMs, onFault } = this.#options;
    const isUrgent = this.#isUrgent || !integrity.isDigestKnown;
    const isDue = isOpen() && integrity.corruption === undefined && (isUrgent || nowMs() >= this.#dueMs);
    if (!isDue) return this.#schedule();
    const isComplete = await integrity.scan((bytes) => this.#throttle(bytes, isUrgent)).catch(onFault);
    if (isComplete !== true) return this.#schedule(scrubRetryDelayMs);
    this.passes++;
    this.#isUrgent = false;
    this.#dueMs = nowMs() + scrubIntervalMs;
    this.#schedule();
  }

  #throttle(bytes: number, isUrgent: boolean): Promise<'continue' | 'stop'> {
    this.bytes += bytes;
    const perSecond = isUrgent || this.#isUrgent ? urgentScrubBytesPerSecond : scrubBytesPerSecond;
    return new Promise((resolve) => {
      this.#options.setTimer((bytes / perSecond) * 1_000, () => resolve(this.#isClosed ? 'stop' : 'continue'));
    });
  }
}
