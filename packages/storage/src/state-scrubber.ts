import { scrubBytesPerSecond, scrubEveryMs, scrubFirstMs, scrubRetryMs, urgentBytesPerSecond } from './limits.ts';
import type { StateIntegrity } from './state-integrity.ts';

export interface StateScrubberOptions {
  readonly integrity: Pick<StateIntegrity, 'scan' | 'isDigestKnown' | 'corruption'>;
  readonly isOpen: () => boolean;
  readonly nowMs: () => number;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Periodically scans the whole state at a limited rate to detect silent disk corruption. Scans sooner and faster if the
 * digest is unknown or differs from a peer's.
 */
export class StateScrubber {
  readonly #options: StateScrubberOptions;
  #stopTimer: () => void = () => undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;
  #isUrgent = false;
  #dueMs: number;
  /** Number of completed scrubs. */
  passes = 0;
  bytes = 0;

  constructor(options: StateScrubberOptions) {
    this.#options = options;
    this.#dueMs = options.nowMs() + scrubFirstMs;
    this.#wait();
  }

  /** Starts the next scrub as soon as possible, at the higher read rate. */
  hurry(): void {
    this.#isUrgent = true;
  }

  /** Stops the scrubber and waits for any running scan to end. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#underWay;
  }

  #wait(): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#options.setTimer(scrubRetryMs, () => {
      this.#underWay = this.#round();
    });
  }

  async #round(): Promise<void> {
    const { integrity, isOpen, nowMs, onFault } = this.#options;
    const isUrgent = this.#isUrgent || !integrity.isDigestKnown;
    if (isOpen() && integrity.damage === undefined && (isUrgent || nowMs() >= this.#dueMs)) {
      try {
        if (await integrity.scan((bytes) => this.#pace(bytes, isUrgent))) {
          this.passes++;
          this.#isUrgent = false;
          this.#dueMs = nowMs() + scrubEveryMs;
        }
      } catch (error) {
        onFault(error);
      }
    }
    this.#wait();
  }

  #pace(bytes: number, isUrgent: boolean): Promise<'go on' | 'stop'> {
    this.bytes += bytes;
    const perSecond = isUrgent || this.#isUrgent ? urgentBytesPerSecond : scrubBytesPerSecond;
    return new Promise((resolve) => {
      this.#options.setTimer((bytes / perSecond) * 1_000, () => resolve(this.#isClosed ? 'stop' : 'go on'));
    });
  }
}
