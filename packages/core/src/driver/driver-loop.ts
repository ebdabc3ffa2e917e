import type { Clock } from '../clocks/timings.ts';

/**
 * If the tick timer takes longer than this many ticks to fire, the node assumes that its process was paused. The node
 * then reads pending messages before running the next Raft tick.
 */
const processPauseThresholdTicks = 4;
/** Longest time between the ticks of an idle node, in tick periods. Wake-ups are most of such a node's CPU time. */
const idleTickPeriods = 20;

export interface RaftDriverLoopOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Schedules a loop iteration after pending I/O. */
  readonly schedule: (turn: () => void) => void;
  /** Runs one iteration, after the queued callbacks. `isTick` is true if a Raft tick is due. */
  readonly turn: (isTick: boolean) => void;
  /** Returns whether nothing depends on the rate of ticks until the next iteration. */
  readonly isIdle: () => boolean;
  readonly onError: (error: unknown) => void;
}

/**
 * Runs all of a node's Raft work serially, one iteration at a time. Ticks missed during a process pause are skipped.
 * Replaying them could start an election before the node has read the leader's pending messages.
 *
 * An idle node wakes for a tick only every `idleTickPeriods`. Any other iteration includes the tick that is due, so it
 * works with the same information as on a busy node.
 */
export class RaftDriverLoop {
  readonly #options: RaftDriverLoopOptions;
  #queue: (() => void)[] = [];
  #isScheduled = false;
  #isStopped = false;
  #isTickDue = false;
  #isIdle = false;
  #lastTimerMs: number;
  #cancelTimer: () => void = () => undefined;
  turnCount = 0;
  lateTickCount = 0;
  /** Number of whole tick periods that the latest tick took. It exceeds 1 while the event loop is busy. */
  tickPeriods = 1;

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
      const isTick = this.#isTickDue || this.#takeIdleTick();
      this.#isTickDue = false;
      this.#options.turn(isTick);
      if (isTick || this.#isIdle) this.#updateTimer(isTick, queued.length === 0 && this.#options.isIdle());
    } catch (error) {
      // Stop the node, because it cannot continue safely after an unexpected error in Raft, the log store or the state
      // machine.
      this.stop();
      this.#options.onError(error);
    }
  }

  /** Returns whether an idle node has skipped a tick, which the caller must then run. */
  #takeIdleTick(): boolean {
    if (!this.#isIdle) return false;
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - this.#lastTimerMs < this.#options.tickMs) return false;
    this.#lastTimerMs = nowMs;
    this.tickPeriods = 1;
    return true;
  }

  /** Sets the timer again if the node becomes idle or busy, or has ticked while idle. */
  #updateTimer(hasTicked: boolean, isIdle: boolean): void {
    const isSet = isIdle ? !hasTicked : !this.#isIdle;
    if (isSet || this.#isStopped) return;
    const { clock, tickMs } = this.#options;
    this.#isIdle = isIdle;
    this.#cancelTimer();
    if (isIdle) this.#cancelTimer = clock.setTimer(idleTickPeriods * tickMs, () => this.wake());
    else this.#armTimer(Math.max(0, Math.ceil(this.#lastTimerMs + tickMs - clock.nowMs())));
  }

  #armTimer(delayMs = this.#options.tickMs): void {
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => this.#timerFired());
  }

  #timerFired(): void {
    if (this.#isStopped) return;
    const nowMs = this.#options.clock.nowMs();
    const isLate = nowMs - this.#lastTimerMs > this.#options.tickMs * processPauseThresholdTicks;
    this.tickPeriods = Math.max(1, Math.floor((nowMs - this.#lastTimerMs) / this.#options.tickMs));
    this.#lastTimerMs = nowMs;
    this.#armTimer();
    if (!isLate) return this.#tickDue();
    this.lateTickCount++;
    // The process was paused. Handle pending I/O before the next Raft tick, because an unread heartbeat may prevent a
    // needless election.
    this.#options.schedule(() => this.#options.schedule(() => this.#tickDue()));
  }

  #tickDue(): void {
    this.#isTickDue = true;
    this.wake();
  }
}
