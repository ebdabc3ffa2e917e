import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { getErrorMessage } from '@lockstep/contract/errors';
import { requestedRunIntervalMsMin } from '../limits.ts';

type Task = ConstructorParameters<typeof RefreshLoop>[0];

/** A {@link RefreshLoop} whose next run a client can request and await. Any number of clients share that run. */
export class RequestableLoop {
  readonly #loop: RefreshLoop;
  #nextRun: PromiseWithResolvers<void> | undefined;
  #requestedRunAtMs = -Infinity;
  #error: string | undefined;
  #isStopped = false;

  constructor(task: Task, firstDelayMs: number) {
    this.#loop = new RefreshLoop({ ...task, run: (signal) => this.#run(task, signal) }, firstDelayMs);
  }

  /** The message of the last run's error, if it failed. */
  get error(): string | undefined {
    return this.#error;
  }

  /** Settles like the next run that starts, or resolves when the loop stops. Requested runs are rate-limited. */
  async requestRun(): Promise<void> {
    if (this.#isStopped) return;
    this.#nextRun ??= Promise.withResolvers();
    this.#loop.wake(this.#requestedRunAtMs + requestedRunIntervalMsMin - performance.now());
    // The loop's timers do not keep the process alive, and nothing else does before a relay listens.
    using _keepAlive = setInterval(() => undefined, requestedRunIntervalMsMin);
    await this.#nextRun.promise;
  }

  wake(): void {
    this.#loop.wakeNow();
  }

  /** Resolves when the run in progress has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#nextRun?.resolve();
    await this.#loop.stop();
  }

  async #run(task: Task, signal: AbortSignal): Promise<number> {
    const requested = this.#nextRun;
    this.#nextRun = undefined;
    if (requested !== undefined) this.#requestedRunAtMs = performance.now();
    try {
      const delayMs = await task.run(signal);
      this.#error = undefined;
      requested?.resolve();
      return delayMs;
    } catch (error) {
      this.#error = getErrorMessage(error);
      requested?.reject(error);
      throw error;
    }
  }
}
