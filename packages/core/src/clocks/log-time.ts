import { TimeMs } from '@lockstep/contract/ids';

/**
 * Generates timestamps for new log entries on the leader. It uses the median of the voters' clocks (`MemberClockTracker`),
 * but never returns a time earlier than one that this node has already issued or applied.
 */
export class RaftLogTimestampSource {
  readonly #wallMs: () => number;
  readonly #appliedMs: () => number;
  #lastMs = 0;

  constructor(wallMs: () => number, appliedMs: () => number) {
    this.#wallMs = wallMs;
    this.#appliedMs = appliedMs;
  }

  now(): TimeMs {
    this.#lastMs = Math.max(this.#lastMs, Math.floor(this.#wallMs()), this.#appliedMs());
    return TimeMs(this.#lastMs);
  }
}
