import { type ChildProcess, fork } from 'node:child_process';
import { LockstepError } from '@lockstep/contract/errors';
import {
  isolatedProcessHeapMebibytesMax,
  isolatedProcessMebibytesMax,
  isolatedProcessTimeoutMs,
  workerTaskQueueMax,
} from '../limits.ts';
import { RoundRobinQueue } from './round-robin-queue.ts';
import type { OffloadResult, OffloadTask } from './offload.ts';
import { createClientDisconnectedError } from './unauthenticated-queue.ts';

interface Job {
  readonly work: OffloadTask;
  readonly signal: AbortSignal;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** `residentBytes` is the memory that the process holds after the job. */
export type IsolatedResponse = OffloadResult & { readonly residentBytes: number };

/**
 * Maximum memory retained after a job. A larger process is replaced, so that one job's garbage does not count against
 * the next.
 */
const retainedBytesMax = 0.75 * isolatedProcessMebibytesMax * 2 ** 20;

/**
 * Runs interpreters of user-supplied programs in a child process, one job at a time, with memory and time limits. A
 * worker thread is not enough: V8 aborts the whole process when one allocation is too large, whatever the worker's
 * `resourceLimits`. The process starts on demand, and clients take turns.
 */
export class IsolatedProcess {
  readonly #queue = new RoundRobinQueue<Job>();
  readonly #timeoutMs: number;
  #child: ChildProcess | undefined;
  #running: { readonly job: Job; readonly timer: NodeJS.Timeout } | undefined;
  #isClosed = false;

  constructor(timeoutMs: number = isolatedProcessTimeoutMs) {
    this.#timeoutMs = timeoutMs;
  }

  get waitingCount(): number {
    return this.#queue.size;
  }

  /** @throws {LockstepError} `invalid-input` if the job exceeds a limit, `rate-limited` if the queue is full. */
  run<R>(work: OffloadTask, client: string, signal: AbortSignal): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      this.#queue.add(client, { work, signal, resolve: resolve as (result: unknown) => void, reject });
      if (this.#queue.size > workerTaskQueueMax)
        this.#queue
          .evict()
          ?.reject(new LockstepError('rate-limited', 'too many programs are waiting; try again shortly'));
      this.#next();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#fail(stoppingError());
  }

  #next(): void {
    while (this.#running === undefined) {
      const job = this.#queue.next();
      if (job === undefined) return;
      if (this.#isClosed) job.reject(stoppingError());
      else if (job.signal.aborted) job.reject(createClientDisconnectedError());
      else this.#send(job);
    }
  }

  #send(job: Job): void {
    const { module, exportName, argument } = job.work;
    try {
      this.#child ??= this.#start();
      this.#child.send({ module: module.href, exportName, argument });
      this.#running = { job, timer: setTimeout(() => this.#fail(limitError('time limit')), this.#timeoutMs) };
    } catch (cause) {
      this.#kill();
      job.reject(unavailableError(cause));
    }
  }

  #start(): ChildProcess {
    const child = fork(
      new URL('./isolated-main.ts', import.meta.url),
      [String(isolatedProcessMebibytesMax * 2 ** 20)],
      {
        execArgv: [`--max-old-space-size=${isolatedProcessHeapMebibytesMax}`, '--max-semi-space-size=4'],
        env: {},
        stdio: 'ignore',
        serialization: 'advanced',
      },
    );
    child.on('message', (response: IsolatedResponse) => {
      if (this.#child !== child) return;
      if (response.residentBytes > retainedBytesMax) this.#kill();
      const job = this.#takeRunning();
      if ('error' in response) job?.reject(new Error(response.error));
      else job?.resolve(response.result);
      this.#next();
    });
    child.on('error', (cause) => {
      if (this.#child === child) this.#fail(unavailableError(cause));
    });
    child.on('exit', (code, signal) => {
      if (this.#child !== child) return;
      // V8 and the watchdog both end the process with a signal. SIGTERM and SIGINT come from a supervisor.
      const isOverLimit = signal !== null && signal !== 'SIGTERM' && signal !== 'SIGINT';
      this.#fail(
        isOverLimit ? limitError('memory limit') : unavailableError(new Error(`exited with ${signal ?? code}`)),
      );
    });
    return child;
  }

  #fail(error: Error): void {
    this.#kill();
    this.#takeRunning()?.reject(error);
    this.#next();
  }

  #kill(): void {
    // A process that failed to spawn has no id.
    if (this.#child?.pid !== undefined) this.#child.kill('SIGKILL');
    this.#child = undefined;
  }

  #takeRunning(): Job | undefined {
    const running = this.#running;
    this.#running = undefined;
    clearTimeout(running?.timer);
    return running?.job;
  }
}

const limitError = (limit: string): Error => new LockstepError('invalid-input', `the program exceeded its ${limit}`);
const stoppingError = (): Error => new LockstepError('unavailable', 'the node is stopping; nothing was changed');
const unavailableError = (cause: unknown): Error =>
  new LockstepError('unavailable', 'the process that runs programs failed; nothing was changed', { cause });
