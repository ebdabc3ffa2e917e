import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { LockstepError } from '@lockstep/contract/errors';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';
import { AcceptPriority } from './accept-priority.ts';

/** An unauthenticated client's address, and a signal that aborts when it disconnects. */
export interface UnauthenticatedClient {
  readonly address: string;
  readonly signal: AbortSignal;
}

/**
 * Runs request handlers for only a short time per event loop turn. This stops CPU-intensive requests, such as RSA
 * signing, from starving Raft and other requests.
 */
export class HandlerQueue {
  readonly #waiting = new RoundRobinQueue<() => void>();
  readonly #accepts = new AcceptPriority();
  readonly #sliceMs: number;
  #sliceStartMs = 0;
  #isRunning = false;

  constructor(sliceMs: number) {
    this.#sliceMs = sliceMs;
  }

  /** Queues `work`. Rejects without running it if `signal` has aborted by its turn. */
  run<T>(address: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(getNetworkPrefix({ remoteAddress: address }), () => {
        if (signal?.aborted === true) reject(createClientDisconnectedError());
        else work().then(resolve, reject);
      });
      if (this.#isRunning) return;
      this.#isRunning = true;
      this.#startSlice();
    });
  }

  #startSlice = (): void => {
    this.#sliceStartMs = performance.now();
    if (this.#accepts.shouldSkipTurn(this.#sliceStartMs)) setImmediate(this.#startSlice);
    else this.#next();
  };

  #next = (): void => {
    const begin = this.#waiting.next();
    if (begin === undefined) {
      this.#isRunning = false;
      return;
    }
    begin();
    // Defer the elapsed-time check until all microtasks have run, so that it includes the task's promise callbacks.
    queueMicrotask(() => process.nextTick(this.#continueOrYield));
  };

  #continueOrYield = (): void => {
    if (performance.now() - this.#sliceStartMs < this.#sliceMs) this.#next();
    else setImmediate(this.#startSlice);
  };
}

export function createClientDisconnectedError(): LockstepError {
  return new LockstepError('deadline-exceeded', 'the client has disconnected; nothing was changed by this request');
}
