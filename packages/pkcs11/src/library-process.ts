import { computeBackoffMs } from '@lockstep/contract/backoff';
import { type IpcFailure, IpcProcess } from '@lockstep/net/ipc-process';
import type { ChildRequest, ChildResponse } from './protocol.ts';

/** Bounds of the delay before a child process that failed repeatedly starts again. The first restart has no delay. */
const restartDelayMsMin = 250;
const restartDelayMsMax = 10_000;

/** A child process that loads a library. It starts on demand, and again after a crash or a timeout. */
export class LibraryProcess {
  readonly #path: string;
  readonly #process: IpcProcess<ChildRequest, ChildResponse>;
  /** Set from a failure of the process until the next response of the library. */
  #failure: { readonly message: string; readonly count: number; readonly retryAtMs: number } | undefined;

  constructor(path: string, env: { readonly [name: string]: string }, timeoutMs: number) {
    this.#path = path;
    this.#process = new IpcProcess({ main: new URL('./child/main.ts', import.meta.url), args: [path], env, timeoutMs });
  }

  /** Sends a request, and never rejects. The caller must wait for the response before it sends another. */
  async send(request: ChildRequest): Promise<ChildResponse> {
    if (this.#failure !== undefined && performance.now() < this.#failure.retryAtMs)
      return { reason: 'unavailable', message: this.#failure.message };
    const outcome = await this.#process.send(request);
    if (outcome.kind === 'response') {
      this.#failure = undefined;
      return outcome.response;
    }
    const message = `the library ${this.#path} ${describeFailure(outcome)}`;
    const count = (this.#failure?.count ?? 0) + 1;
    const delayMs = count === 1 ? 0 : computeBackoffMs(count - 2, restartDelayMsMin, restartDelayMsMax);
    if (outcome.kind !== 'stopped') this.#failure = { message, count, retryAtMs: performance.now() + delayMs };
    return { reason: 'unavailable', message };
  }

  stop(): void {
    this.#process.stop();
    this.#failure = undefined;
  }
}

function describeFailure(failure: IpcFailure): string {
  if (failure.kind === 'exit') return `crashed with ${failure.signal ?? `exit code ${failure.code}`}`;
  return { timeout: 'did not answer in time', stopped: 'was stopped', error: 'could not be started' }[failure.kind];
}
