import { LockstepError } from '@lockstep/contract/errors';
import { queuedAuditSearchesMax } from '../../limits.ts';

/** Runs one audit search at a time, so that searches leave worker threads free for password hashing. */
export class AuditSearchQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** Runs `work` after all earlier searches. Throws `rate-limited` if the queue is full. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= queuedAuditSearchesMax)
      throw new LockstepError(
        'rate-limited',
        `${queuedAuditSearchesMax} audit searches are in progress: try again shortly`,
      );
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
