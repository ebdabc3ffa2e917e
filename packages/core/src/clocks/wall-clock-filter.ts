import { clockStepMsMin } from '../limits.ts';
import type { StateMachine } from '../port.ts';
import type { Clock } from './timings.ts';

/**
 * Rate at which a wall clock may gain on the monotonic clock. It is 20 times the frequency tolerance of NTP (RFC 5905).
 */
const clockDriftRateMax = 0.01;
/** Shortest time for which a node delays a step. It covers several polls of an NTP client, which would correct it. */
const clockStepDelayMsMin = 5 * 60_000;
/** A forward step is delayed for this part of its size: a day for 14 minutes, and a year for almost four days. */
const clockStepDelayRatio = 0.01;

export interface WallClockFilterOptions {
  readonly clock: Omit<Clock, 'setTimer'>;
  readonly machine: Pick<StateMachine, 'lastTimeMs' | 'timeOffsetMs'>;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
}

/**
 * A node's wall clock without the forward steps that nothing explains yet. While it delays a step, the filter follows
 * the monotonic clock. Every node filters its own clock, so a change of leader accepts no step.
 * See docs/design/time.md.
 */
export class WallClockFilter {
  readonly #options: WallClockFilterOptions;
  /** The accepted difference between the wall clock and the monotonic clock. */
  #baseMs: number;
  #readAtMs: number;
  #suspendedMs: number;
  #timeOffsetMs = 0;
  /**
   * False until the node has read the log and has had a time that is not before it. Until then, it can judge no step.
   */
  #isPlausible = false;
  /** A difference that is not accepted yet, and the monotonic time since which it has lasted. */
  #step: { readonly baseMs: number; readonly sinceMs: number } | undefined;
  #delayedMs = 0;

  constructor(options: WallClockFilterOptions) {
    const { clock } = options;
    this.#options = options;
    this.#readAtMs = clock.nowMs();
    this.#baseMs = clock.wallMs() - this.#readAtMs;
    this.#suspendedMs = clock.suspendedMs?.() ?? 0;
  }

  /**
   * Returns the filtered time, in milliseconds since the Unix epoch. Call it on every tick, so that it sees each step.
   */
  read(): number {
    const { clock, machine } = this.#options;
    const wallMs = clock.wallMs();
    const nowMs = clock.nowMs();
    const baseMs = wallMs - nowMs;
    const driftMs = (nowMs - this.#readAtMs) * clockDriftRateMax;
    this.#readAtMs = nowMs;
    const timeOffsetMs = machine.timeOffsetMs?.() ?? 0;
    // An operator who sets the time back confirms a backward step. The wrong time then explains no later step.
    if (timeOffsetMs !== this.#timeOffsetMs) this.#baseMs = Math.min(this.#baseMs, baseMs);
    this.#timeOffsetMs = timeOffsetMs;
    this.#isPlausible ||= machine.lastTimeMs() > 0 && this.#baseMs >= this.#getLogBaseMs(nowMs) - clockStepMsMin;
    if (Math.abs(baseMs - this.#baseMs) > clockStepMsMin) this.#examineStep(baseMs, nowMs);
    const aheadMs = baseMs - this.#baseMs;
    this.#delayedMs = aheadMs > clockStepMsMin ? Math.round(aheadMs) : 0;
    if (Math.abs(aheadMs) > clockStepMsMin) return Math.min(wallMs, this.#baseMs + nowMs);
    // The rate limit makes many small steps count as one large step.
    this.#baseMs += Math.max(-driftMs, Math.min(aheadMs, driftMs));
    this.#step = undefined;
    return wallMs;
  }

  /** The forward step that the last `read` omitted, in milliseconds, or 0. */
  get delayedMs(): number {
    return this.#delayedMs;
  }

  /** See `Consensus.acceptClockStep`. */
  accept(untilMs: number): void {
    const stepMs = Math.round(Math.min(untilMs - this.read(), this.#delayedMs));
    if (stepMs <= 0) return;
    this.#options.log('clock-step-accepted', { stepMs });
    this.#baseMs += stepMs;
  }

  #examineStep(baseMs: number, nowMs: number): void {
    const { log } = this.#options;
    if (this.#step === undefined || Math.abs(baseMs - this.#step.baseMs) > clockStepMsMin) {
      this.#step = { baseMs, sinceMs: nowMs };
      this.#acceptSuspend(baseMs);
      if (Math.abs(baseMs - this.#baseMs) <= clockStepMsMin) return;
      log('clock-stepped', { stepMs: Math.round(baseMs - this.#baseMs), delayMs: this.#getDelayMs(baseMs, nowMs) });
    }
    if (nowMs - this.#step.sinceMs < this.#getDelayMs(baseMs, nowMs)) return;
    log('clock-step-accepted', { stepMs: Math.round(baseMs - this.#baseMs) });
    this.#baseMs = baseMs;
  }

  /** Accepts the part of a forward step during which the machine was suspended. */
  #acceptSuspend(baseMs: number): void {
    const suspendedMs = this.#options.clock.suspendedMs?.() ?? 0;
    this.#baseMs += Math.max(0, Math.min(baseMs - this.#baseMs, suspendedMs - this.#suspendedMs));
    this.#suspendedMs = suspendedMs;
  }

  /** Returns the difference between the last applied entry's cluster time and the monotonic clock. */
  #getLogBaseMs(nowMs: number): number {
    return this.#options.machine.lastTimeMs() - this.#timeOffsetMs - nowMs;
  }

  /** Returns how long a step must last. A backward step waits too, so that its correction is not a new forward step. */
  #getDelayMs(baseMs: number, nowMs: number): number {
    if (!this.#isPlausible) return 0;
    if (baseMs < this.#baseMs) return clockStepDelayMsMin;
    const unexplainedMs = baseMs - Math.max(this.#baseMs, this.#getLogBaseMs(nowMs));
    if (unexplainedMs <= clockStepMsMin) return 0;
    return Math.max(clockStepDelayMsMin, Math.round(unexplainedMs * clockStepDelayRatio));
  }
}
