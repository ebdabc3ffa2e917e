import { randomInt } from 'node:crypto';
import { pollJitterFraction } from '../sources/limits.ts';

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
    this.#periodMs = intervalMs * (1 - (pollJitterFraction * randomInt(5_000, 10_001)) / 10_000);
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
    return delayMs + this.#periodMs * (delayMs < this.#periodMs / 10 ? polls : polls - 1);
  }

  /** Returns the delay before the last poll within `delayMsMax`, or `delayMsMax` if there is none. */
  alignDelayMs(delayMsMax: number): number {
    return delayMsMax - (Math.max(0, delayMsMax - this.getDelayMs()) % this.#periodMs);
  }
}
