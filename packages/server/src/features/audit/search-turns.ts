import { LockstepError } from '@lockstep/contract/errors';
import { auditSearchesMax } from '../../limits.ts';

/** One search at a time: passwords are checked by the same few threads. */
export class SearchTurns {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** Refuses with `rate-limited` where too many wait. */
  async take<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= auditSearchesMax)
      throw new LockstepError(
        'rate-limited',
        `${auditSearchesMax} searches of the audit are under way: try again shortly`,
      );
    this.#waiting++;
    const mine = this.#last.then(work);
    this.#last = mine.catch(() => undefined);
    try {
      return await mine;
    } finally {
      this.#waiting--;
    }
  }
}
