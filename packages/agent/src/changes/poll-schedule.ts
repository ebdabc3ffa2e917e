import { randomInt } from 'node:crypto';

/** Range of an agent's period, in ten-thousandths of the interval. */
const periodRange = { min: 9_000, max: 9_800 } as const;
/** A poll that is closer than this part of a period counts as past. With it, no delay exceeds the interval. */
const pastPollFraction = 0.02;
/** The timers of one poll fire within this time, unless the machine is very busy. */
const pollWindowMsMax = 100;

/**
 * Gives an agent's periodic requests the same times, so that they share a batch.
 * Each agent has a random period, so a fleet's polls drift apart.
 */
export class PollSchedule {
  /** The longest time between two polls. */
  readonly intervalMs: number;
  readonly #periodMs: number;
  #startMs = performance.now();

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs;
    this.#periodMs = (intervalMs * randomInt(periodRange.min, periodRange.max + 1)) / 10_000;
  }

  /**
   * Begins a new period if the host's first delivery has taken more than one. Hosts that booted together then poll as
   * far apart as the nodes have started them. After a shorter wait, other requests are already scheduled for the first
   * poll.
   */
  noteStart(): void {
    if (performance.now() - this.#startMs > this.#periodMs) this.#startMs = performance.now();
  }

  /**
   * Returns the delay before the next poll, or a later one. A timer can fire early, so a time that is very close counts
   * as past.
   */
  getDelayMs(polls = 1): number {
    const delayMs = this.#periodMs - ((performance.now() - this.#startMs) % this.#periodMs);
    return delayMs + this.#periodMs * (delayMs < this.#periodMs * pastPollFraction ? polls : polls - 1);
  }

  /** Returns the time until all timers of the current poll have fired, or 0 between polls. */
  getWindowDelayMs(): number {
    const earlyMs = Math.min(pollWindowMsMax, this.#periodMs * pastPollFraction);
    const windowMs = Math.min(pollWindowMsMax, this.#periodMs / 10);
    const elapsedMs = performance.now() - this.#startMs + earlyMs;
    return elapsedMs < this.#periodMs ? 0 : Math.max(0, earlyMs + windowMs - (elapsedMs % this.#periodMs));
  }

  /** Returns the delay before the last poll within `delayMsMax`, or `delayMsMax` if there is none. */
  alignDelayMs(delayMsMax: number): number {
    return delayMsMax - (Math.max(0, delayMsMax - this.getDelayMs()) % this.#periodMs);
  }
}
