import { TimeMs } from '@lockstep/contract/ids';
import { clockStepMsMin } from '../limits.ts';
import type { StateMachine } from '../port.ts';
import type { Clock } from './timings.ts';

/** Longest time for which the log time stands still to wait for the clocks. */
const logTimePauseMsMax = 1_000;
/** Speed of the log time while it is ahead of the clocks. A lead of one minute ends after ten minutes. */
const logTimeSlewRate = 0.9;

type AppliedTime = Pick<StateMachine, 'lastTimeMs' | 'timeOffsetMs'>;

/** See `MemberClockTracker`. */
interface VoterClocks {
  readonly nowMs: () => number;
  readonly steppedNowMs: () => number;
}

/**
 * Generates timestamps for new log entries on the leader: the median of the voters' clocks (`MemberClockTracker`), plus
 * the state machine's offset. It never returns a time earlier than one that this node has already issued or applied.
 * While the clocks are behind that time, it runs slowly instead of stopping, so that credentials still expire.
 *
 * Use it only while `LeaderReadiness.isReady` returns true. At other times, the readings of the clocks can be outdated.
 */
export class RaftLogTimestampSource {
  readonly #clocks: VoterClocks;
  readonly #machine: AppliedTime;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #lastMs = 0;
  #lastReadMs = 0;

  constructor(clocks: VoterClocks, machine: AppliedTime, clock: Pick<Clock, 'nowMs'>) {
    this.#clocks = clocks;
    this.#machine = machine;
    this.#clock = clock;
  }

  now(): TimeMs {
    const nowMs = this.#clock.nowMs();
    const targetMs = this.#clocks.nowMs() + (this.#machine.timeOffsetMs?.() ?? 0);
    if (this.#lastMs - targetMs > logTimePauseMsMax) this.#lastMs += (nowMs - this.#lastReadMs) * logTimeSlewRate;
    this.#lastReadMs = nowMs;
    this.#lastMs = Math.max(this.#lastMs, targetMs, this.#machine.lastTimeMs());
    return TimeMs(Math.floor(this.#lastMs));
  }

  /** Returns the time of a confirmed read. See `Consensus.readIndex`. */
  read(): { readonly timeMs: number; readonly stepMs?: number } {
    const timeMs = this.now();
    return { timeMs, ...buildStepField(this.#clocks.steppedNowMs() + (this.#machine.timeOffsetMs?.() ?? 0) - timeMs) };
  }
}

/** Returns the `stepMs` of a peer message. It is absent without a step. */
export function buildStepField(stepMs: number): { readonly stepMs?: number } {
  return stepMs > clockStepMsMin ? { stepMs: Math.min(Math.round(stepMs), Number.MAX_SAFE_INTEGER) } : {};
}
