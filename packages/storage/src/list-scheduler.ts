import { setImmediate } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { databaseSliceMs } from './limits.ts';

/** Maximum lists that wait for their turn on one thread. It is twice the requests that a thread runs at a time. */
export const waitingListsMax = 4_096;
/**
 * Longest wait of a list for one turn. It bounds the work for clients that have left, and the age of the lists'
 * snapshots.
 */
const listTurnTimeoutMs = 10_000;

/**
 * Divides one thread's time for lists among clients. The size of a list's result does not predict its cost, because
 * RocksDB visits each deleted key in the range until a compaction removes it.
 */
export class ListScheduler {
  readonly #limiter = new ConcurrencyLimiter(
    { inFlightMax: 1, queuedMax: waitingListsMax, queueTimeoutMs: listTurnTimeoutMs },
    () => new LockstepError('unavailable', 'too many lists are waiting on this node; send fewer at a time, and retry'),
  );
  /** Time that steps have taken since the scheduler last yielded to the event loop. */
  #usedMs = 0;

  /**
   * Runs a synchronous step of a list. Steps with different keys take turns.
   *
   * @throws {LockstepError} `unavailable` if too many steps are waiting, or this one has waited too long.
   */
  run<T>(turnKey: string | undefined, step: () => T): Promise<T> {
    return this.#limiter.run(() => this.#runStep(step), { key: turnKey });
  }

  async #runStep<T>(step: () => T): Promise<T> {
    if (this.#usedMs > databaseSliceMs) {
      await setImmediate();
      this.#usedMs = 0;
    }
    const startMs = performance.now();
    const result = step();
    this.#usedMs += performance.now() - startMs;
    return result;
  }
}
