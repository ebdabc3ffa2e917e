import { LockstepError } from '@lockstep/contract/errors';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { type IpcFailure, IpcProcess } from '@lockstep/net/ipc-process';
import { workerTaskQueueMax } from '../limits.ts';
import { createClientDisconnectedError } from './client-disconnected.ts';
import type { OffloadedFunctionCall, OffloadTask, IsolatedProcessResult } from './run-offloaded-function.ts';

/** Maximum resident memory of the process that runs user-supplied programs. Node and the interpreter use about half. */
const isolatedProcessMebibytesMax = 256;
/**
 * Maximum JavaScript heap of the process that runs user-supplied programs. It forces garbage collection before the
 * process reaches its memory limit.
 */
const isolatedProcessHeapMebibytesMax = 96;
/** Timeout for running a user-supplied program in the child process, including process startup. */
const isolatedProcessTimeoutMs = 15_000;

/**
 * Maximum memory that the child process may hold after a job. Above this, the process is replaced, so that the next job
 * has enough memory.
 */
const retainedBytesMax = 0.75 * isolatedProcessMebibytesMax * 2 ** 20;

/**
 * Runs user-supplied programs in a child process with memory and time limits. Jobs run one at a time, round-robin
 * between clients.
 *
 * A worker thread would be unsafe: one oversized allocation makes V8 abort the whole server, regardless of
 * `resourceLimits`.
 */
export class IsolatedProcess {
  readonly #limiter = new ConcurrencyLimiter({ inFlightMax: 1, queuedMax: workerTaskQueueMax }, (reason) =>
    reason === 'aborted'
      ? createClientDisconnectedError()
      : new LockstepError('rate-limited', 'too many programs are waiting; try again shortly'),
  );
  readonly #process: IpcProcess<OffloadedFunctionCall, IsolatedProcessResult>;
  #isClosed = false;

  constructor(timeoutMs: number = isolatedProcessTimeoutMs) {
    this.#process = new IpcProcess({
      main: new URL('./isolated-main.ts', import.meta.url),
      args: [String(isolatedProcessMebibytesMax * 2 ** 20)],
      execArgv: [`--max-old-space-size=${isolatedProcessHeapMebibytesMax}`, '--max-semi-space-size=4'],
      env: {},
      timeoutMs,
    });
  }

  get waitingCount(): number {
    return this.#limiter.queuedCount;
  }

  /** @throws {LockstepError} `invalid-input` if the job exceeds a limit, `rate-limited` if the queue is full. */
  run<R>(work: OffloadTask, client: string, signal: AbortSignal): Promise<R> {
    return this.#limiter.run(() => this.#send(work, signal), { key: client, signal }) as Promise<R>;
  }

  close(): void {
    this.#isClosed = true;
    this.#process.stop();
  }

  async #send({ module, exportName, argument }: OffloadTask, signal: AbortSignal): Promise<unknown> {
    if (this.#isClosed) throw stoppingError();
    if (signal.aborted) throw createClientDisconnectedError();
    const outcome = await this.#process.send({ module: module.href, exportName, argument });
    if (outcome.kind !== 'response') throw toJobError(outcome);
    const { response } = outcome;
    if (response.residentBytes > retainedBytesMax) this.#process.stop();
    if ('error' in response) throw new Error(response.error);
    return response.result;
  }
}

function toJobError(failure: IpcFailure): Error {
  if (failure.kind === 'error') return unavailableError(failure.cause);
  if (failure.kind !== 'exit') return failure.kind === 'timeout' ? limitError('time limit') : stoppingError();
  const { code, signal } = failure;
  // Treat termination by a signal as exceeding the memory limit. SIGTERM and SIGINT are exceptions, because they come
  // from a process supervisor.
  const isOverLimit = signal !== null && signal !== 'SIGTERM' && signal !== 'SIGINT';
  return isOverLimit ? limitError('memory limit') : unavailableError(new Error(`exited with ${signal ?? code}`));
}

const limitError = (limit: string): Error => new LockstepError('invalid-input', `the program exceeded its ${limit}`);
const stoppingError = (): Error => new LockstepError('unavailable', 'the node is stopping; nothing was changed');
const unavailableError = (cause: unknown): Error =>
  new LockstepError('unavailable', 'the process that runs programs failed; nothing was changed', { cause });
