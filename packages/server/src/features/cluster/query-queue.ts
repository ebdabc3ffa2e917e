import { LockstepError } from '@lockstep/contract/errors';
import { queuedQueriesMax } from '../../limits.ts';

/** Runs one query at a time. */
export class QueryQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** Runs `work` after all earlier queries. Throws `rate-limited` if the queue is full. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= queuedQueriesMax)
      throw new LockstepError('rate-limited', `${queuedQueriesMax} such queries are in progress: try again shortly`);
    this.#waiting++;
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    try {
      return await result;
    } finally {
      this.#waiting--;
    }
  }
}
