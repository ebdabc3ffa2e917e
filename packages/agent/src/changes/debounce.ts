import { isDeepStrictEqual } from 'node:util';
import { debounceMsMax, quietPeriodMs } from './limits.ts';

/** A shorter rest of a quiet period is ignored, because a timer can fire early. */
const debounceMsMin = 20;

/** One wait for the end of a series of writes, such as those of a user name and its password. */
export class Debounce {
  readonly #deadlineMs = performance.now() + debounceMsMax;
  #quietAtMs = 0;
  #values: unknown;

  /** Takes the result of a read, and returns the delay before the next one, or 0 if the values can be delivered. */
  observe(values: readonly unknown[]): number {
    if (!isDeepStrictEqual(values, this.#values)) this.#quietAtMs = performance.now() + quietPeriodMs;
    this.#values = values;
    const delayMs = Math.min(this.#quietAtMs, this.#deadlineMs) - performance.now();
    return delayMs < debounceMsMin ? 0 : delayMs;
  }
}
