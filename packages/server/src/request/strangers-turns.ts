import { networkOf } from '@lockstep/net/bounded-connections';
import { LockstepError } from '@lockstep/contract/errors';
import { strangersTurnMs } from '../limits.ts';
import { FairQueue } from './fair-queue.ts';

/** An unauthenticated client's address, and a signal that aborts when it disconnects. */
export interface Stranger {
  readonly address: string;
  readonly signal: AbortSignal;
}

/**
 * Schedules the handlers of unauthenticated requests. Some take milliseconds of CPU time, such as RSA signatures, so
 * they get only a short time slice per event loop turn and cannot starve consensus or other requests.
 */
export class StrangersTurns {
  readonly #waiting = new FairQueue<() => void>();
  #turnStartMs = 0;
  #isTurning = false;

  /** Queues `work`. Rejects without running it if the client has disconnected by its turn. */
  run<T>({ address, signal }: Stranger, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(networkOf({ remoteAddress: address }), () => {
        if (signal.aborted) reject(callerGone());
        else work().then(resolve, reject);
      });
      if (this.#isTurning) return;
      this.#isTurning = true;
      this.#begin();
    });
  }

  #begin = (): void => {
    this.#turnStartMs = performance.now();
    this.#next();
  };

  #next = (): void => {
    const begin = this.#waiting.next();
    if (begin === undefined) {
      this.#isTurning = false;
      return;
    }
    begin();
    // Measure the time after the task's promise continuations have run: Node drains the microtask queue before the next
    // tick.
    queueMicrotask(() => process.nextTick(this.#goOn));
  };

  #goOn = (): void => {
    if (performance.now() - this.#turnStartMs < strangersTurnMs) this.#next();
    else setImmediate(this.#begin);
  };
}

export function callerGone(): LockstepError {
  return new LockstepError('deadline-exceeded', 'the client has disconnected; nothing was changed by this request');
}
