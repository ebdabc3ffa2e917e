import { TimeMs } from '@lockstep/contract/ids';
import { logTimePauseMsMax, logTimeSlewRate } from '../limits.ts';
import type { StateMachine } from '../port.ts';
import type { Clock } from './timings.ts';

type AppliedTime = Pick<StateMachine, 'lastTimeMs' | 'timeOffsetMs'>;

/**
 * Generates timestamps for new log entries on the leader: the median of the voters' clocks (`MemberClockTracker`), plus the
 * state machine's offset. It never returns a time earlier than one that this node has already issued or applied. While the
 * clocks are behind that time, it runs slowly instead of stopping, so that credentials still expire.
 */
export class RaftLogTimestampSource {
  readonly #medianMs: () => number;
  readonly #machine: AppliedTime;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #lastMs = 0;
  #lastReadMs = 0;

  constructor(medianMs: () => number, machine: AppliedTime, clock: Pick<Clock, 'nowMs'>) {
    this.#medianMs = medianMs;
    this.#machine = machine;
    this.#clock = clock;
  }

  now(): TimeMs {
    const [nowMs, targetMs] = [this.#clock.nowMs(), this.#medianMs() + (this.#machine.timeOffsetMs?.() ?? 0)];
    if (this.#lastMs - targetMs > logTimePauseMsMax) this.#lastMs += (nowMs - this.#lastReadMs) * logTimeSlewRate;
    this.#lastReadMs = nowMs;
    this.#lastMs = Math.max(this.#lastMs, targetMs, this.#machine.lastTimeMs());
    return TimeMs(Math.floor(this.#lastMs));
  }
}
