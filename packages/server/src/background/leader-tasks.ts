import type { Consensus } from '@lockstep/core/port';
import { type Logger, toErrorLogFields } from '../telemetry/log.ts';
import type { Runtime } from '../request/runtime/runtime.ts';

/** Periodic work of the unsealed leader. */
export interface LeaderTask {
  /** A unique noun phrase without secrets, for the log and `lockstep doctor`. */
  readonly name: string;
  /** Approximate delay before the first round, and between the end of a round and the next. */
  readonly intervalMs: number;
  /**
   * Runs one round. Its writes fail once a restore has replaced the state. A result of true starts the next at once.
   */
  readonly run: (round: Round) => unknown;
  /** Called when the node stops, to end work that the task has queued. */
  readonly close?: () => Promise<void>;
}

export interface Round {
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
  /**
   * Returns false after a restore or a stop, and while the node is not the unsealed leader.
   * Check it before an external call.
   */
  readonly isCurrent: () => boolean;
  /** Starts the task's next round without the delay. */
  readonly wake: () => void;
  /** Starts a round that the task does not wait for, unless one with this name is running. */
  readonly fork: (name: string, run: LeaderTask['run']) => void;
}

interface NodeRole {
  readonly sealController: { readonly isSealed: boolean };
  readonly consensus: Pick<Consensus, 'isLeader'>;
}

interface RunnerOptions extends NodeRole {
  readonly runtime: Pick<Runtime, 'bindWrites' | 'restoredIndex' | 'jobFailures'>;
  readonly log: Logger;
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

/** Runs leader tasks. Each has its own timer and one round at a time, so a slow or failing task delays no other. */
export class LeaderTaskRunner {
  readonly #options: RunnerOptions;
  readonly #closing = new AbortController();
  readonly #stopTimers = new Map<LeaderTask, () => void>();
  readonly #wakes = new Map<LeaderTask, () => void>();
  readonly #running = new Map<string, Promise<unknown>>();
  /** Consecutive rounds that a failure of the cluster has ended, by name. */
  readonly #stalls = new Map<string, number>();

  constructor(options: RunnerOptions, tasks: readonly LeaderTask[]) {
    this.#options = options;
    for (const task of tasks) this.#startTask(task);
  }

  /** Starts the next round of each task whose interval is at most `intervalMsMax`, without the delay. */
  wake(intervalMsMax: number): void {
    for (const [{ intervalMs }, wake] of this.#wakes) if (intervalMs <= intervalMsMax) wake();
  }

  /** Stops the timers, aborts the running rounds and waits for them. */
  async close(): Promise<void> {
    this.#closing.abort();
    for (const stop of this.#stopTimers.values()) stop();
    await Promise.all([...this.#running.values(), ...[...this.#stopTimers.keys()].map((task) => task.close?.())]);
  }

  #startTask(task: LeaderTask): void {
    let isWoken = false;
    const schedule = (): void => {
      if (this.#closing.signal.aborted || this.#running.has(task.name)) return;
      this.#stopTimers.get(task)?.();
      this.#stopTimers.set(task, this.#options.setTimer(isWoken ? 0 : task.intervalMs, run));
    };
    const wake = (): void => {
      isWoken = true;
      schedule();
    };
    const run = (): void => {
      isWoken = false;
      void this.#runRound(task.name, task.run, wake).then((result) => (result === true ? wake() : schedule()));
    };
    this.#wakes.set(task, wake);
    schedule();
  }

  /** Never rejects. */
  async #runRound(name: string, run: LeaderTask['run'], wake: () => void): Promise<unknown> {
    const { runtime, log } = this.#options;
    const { restoredIndex } = runtime;
    const { signal } = this.#closing;
    const isCurrent = (): boolean =>
      !signal.aborted && isUnsealedLeader(this.#options) && runtime.restoredIndex === restoredIndex;
    if (this.#running.has(name) || !isCurrent()) return false;
    const round: Round = { signal, isCurrent, wake, fork: (...forked) => void this.#runRound(...forked, wake) };
    const stalls = 1 + (this.#stalls.get(name) ?? 0);
    this.#stalls.delete(name);
    const running = runtime.jobFailures
      .attempt(name, () =>
        runtime.bindWrites(() => run(round)).catch((error: unknown) => signal.aborted || Promise.reject(error)),
      )
      .catch((error: unknown) => {
        this.#stalls.set(name, stalls);
        if (stalls >= 4 && Number.isInteger(Math.log2(stalls)))
          log.warn('leader-task-stalled', { task: name, error: toErrorLogFields(error)['error'] });
      })
      .finally(() => this.#running.delete(name));
    this.#running.set(name, running);
    return await running;
  }
}

export function isUnsealedLeader({ sealController, consensus }: NodeRole): boolean {
  return !sealController.isSealed && consensus.isLeader();
}
