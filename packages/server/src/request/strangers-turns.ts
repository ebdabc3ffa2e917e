import { networkOf } from '@lockstep/net/bounded-connections';
import { LockstepError } from '@lockstep/contract/errors';
import { strangersTurnMs } from '../limits.ts';
import { FairQueue } from './fair-queue.ts';

/** Whose work it is: where the caller is, and whether he still is. */
export interface Stranger {
  readonly address: string;
  readonly signal: AbortSignal;
}

/**
 * What a node does for callers without a token. Anybody may ask for it, and some of it costs milliseconds, as a signature by a long RSA
 * key does: so only a little is begun in each turn of the event loop, and consensus and everybody else come between.
 */
export class StrangersTurns {
  readonly #waiting = new FairQueue<() => void>();
  #turnStartMs = 0;
  #isTurning = false;

  /** Refuses, without having begun, where the caller has gone meanwhile. */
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
    // Once all has run that waits for nothing but itself: Node empties the queue of microtasks before it takes the next tick.
    queueMicrotask(() => process.nextTick(this.#goOn));
  };

  #goOn = (): void => {
    if (performance.now() - this.#turnStartMs < strangersTurnMs) this.#next();
    else setImmediate(this.#begin);
  };
}

export function callerGone(): LockstepError {
  return new LockstepError('deadline-exceeded', 'the caller has gone; nothing was changed by this request');
}
