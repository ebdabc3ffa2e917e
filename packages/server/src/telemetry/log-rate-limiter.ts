import type { LogFields } from './log.ts';

/** Limits the log lines per time window, for events that clients can cause. */
export class LogRateLimiter {
  readonly #linesMax: number;
  readonly #windowMs: number;
  #windowStartMs = Number.NEGATIVE_INFINITY;
  #lines = 0;
  #suppressed = 0;

  constructor(linesMax: number, windowMs: number) {
    this.#linesMax = linesMax;
    this.#windowMs = windowMs;
  }

  /**
   * Returns undefined if the event exceeds the rate limit and must not be logged. Otherwise returns extra fields for
   * its log line, which give the number of events suppressed since the previous line.
   *
   * @param nowMs - Monotonic time.
   */
  admit(nowMs: number): LogFields | undefined {
    if (nowMs - this.#windowStartMs >= this.#windowMs) {
      this.#windowStartMs = nowMs;
      this.#lines = 0;
    }
    if (this.#lines >= this.#linesMax) {
      this.#suppressed++;
      return undefined;
    }
    this.#lines++;
    const suppressed = this.#suppressed;
    this.#suppressed = 0;
    return suppressed === 0 ? {} : { suppressed };
  }
}
