import { LockstepError } from '@lockstep/contract/errors';
import { failedJoinsMax, failedJoinsMs, joinAddressesCounted } from './limits.ts';

/**
 * Counts who asked to be let in without an invitation. Each address has a few tries in a minute; the next are told to wait. Whoever has an
 * invitation gets in all the same: a stranger behind the same address must not keep a newcomer out, and a secret of 256 bits is not guessed.
 */
export class FailedJoins {
  /** By address, the longest unheard first. */
  readonly #failed = new Map<string, { readonly count: number; readonly sinceMs: number }>();

  /** Counts one. Throws `rate-limited` where it is one too many. */
  note(address: string, nowMs: number): void {
    const before = this.#failed.get(address);
    const isAnew = before === undefined || nowMs - before.sinceMs >= failedJoinsMs;
    const failed = isAnew ? { count: 1, sinceMs: nowMs } : { ...before, count: before.count + 1 };
    this.#failed.delete(address);
    this.#failed.set(address, failed);
    if (this.#failed.size > joinAddressesCounted) this.#forgetOne();
    if (failed.count <= failedJoinsMax) return;
    const seconds = Math.ceil((failed.sinceMs + failedJoinsMs - nowMs) / 1000);
    throw new LockstepError(
      'rate-limited',
      `more than ${failedJoinsMax} attempts to join failed from ${address}: wait ${seconds} s`,
    );
  }

  #forgetOne(): void {
    for (const oldest of this.#failed.keys()) {
      this.#failed.delete(oldest);
      return;
    }
  }
}
