import { timerDelayTicksMax } from '../limits.ts';
import type { Clock } from '../clocks/timings.ts';

export interface RaftDriverLoopOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Schedules a loop iteration after pending I/O. */
  readonly schedule: (turn: () => void) => void;
  /** Runs one iteration, after the queued callbacks. `isTick` is true if a Raft tick is due. */
  readonly turn: (isTick: boolean) => void;
  readonly onError: (error: unknown) => void;
}

/**
 * Serializes all of a node's work into loop iterations (turns). A late timer produces only one tick, so that a paused
 * process reads its pending messages before any election timeout expires.
 */
export class RaftDriverLoop {
  readonly #options: RaftDriverLoopOptions;
  #queue: (() => void)[] = [];
  #isScheduled = false;
  #isStopped = false;
  #isTickDue = false;
  #lastTimerMs: number;
  #cancelTimer: () => void = () => undefined;
  turnCount = 0;
  lateTickCount = 0;

  constructor(options: RaftDriverLoopOptions) {
    this.#options = options;
    this.#lastTimerMs = options.clock.nowMs();
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  start(): void {
    this.#armTimer();
    this.wake();
  }

  /** Queues `run` for the start of the next iteration, in FIFO order. */
  enter(run: () => void): void {
    if (this.#isStopped) return;
    this.#queue.push(run);
    this.wake();
  }

  /** Schedules another iteration. */
  wake(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#options.schedule(() => this.#turn());
  }

  stop(): void {
    this.#isStopped = true;
    this.#queue = [];
    this.#cancelTimer();
  }

  #turn(): void {
    this.#isScheduled = false;
    if (this.#isStopped) return;
    this.turnCount++;
    try {
      const queued = this.#queue;
      this.#queue = [];
      for (const run of queued) run();
      const isTick = this.#isTickDue;
      this.#isTickDue = false;
      this.#options.turn(isTick);
    } catch (error) {
      // An invariant of the core, store or state machine failed, so the node cannot continue safely.
      this.stop();
      this.#options.onError(error);
    }
  }

  #armTimer(): void {
    this.#cancelTimer = this.#options.clock.setTimer(this.#options.tickMs, () => this.#timerFired());
  }

  #timerFired(): void {
    if (this.#isStopped) return;
    const nowMs = this.#options.clock.nowMs();
    const isLate = nowMs - this.#lastTimerMs > this.#options.tickMs * timerDelayTicksMax;
    this.#lastTimerMs = nowMs;
    this.#armTimer();
    if (!isLate) return this.#tickDue();
    this.lateTickCount++;
    // Process two rounds of I/O first: messages received during the pause may show that the leader is alive.
    this.#options.schedule(() => this.#options.schedule(() => this.#tickDue()));
  }

  #tickDue(): void {
    this.#isTickDue = true;
    this.wake();
  }
}
