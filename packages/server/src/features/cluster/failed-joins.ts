import { LockstepError } from '@lockstep/contract/errors';
import { failedJoinsMax, failedJoinsMs, joinAddressesCounted } from './limits.ts';

/**
 * Rate-limits failed join attempts per client address. A valid invitation is always accepted, so an attacker behind the
 * same address cannot lock out a joining node. This is safe because a 256-bit secret cannot be guessed.
 */
export class FailedJoins {
  /** Failure counts by address, least recently seen first. */
  readonly #failed = new Map<string, { readonly count: number; readonly sinceMs: number }>();

  /** Counts a failed attempt. Throws `rate-limited` if the address is over the limit. */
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
