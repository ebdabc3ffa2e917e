import { LockstepError } from '@lockstep/contract/errors';
import { failedJoinsPerAddressMax, failedJoinsWindowMs } from './limits.ts';

/** Maximum number of client addresses that the join rate limiter tracks, which bounds its memory use. */
export const joinRateLimitAddressesMax = 1_024;

/**
 * Rate-limits failed join attempts per client address. Valid join tokens are never limited, so an attacker cannot lock
 * out a node that shares its address. Their 256-bit secrets are too long to guess.
 */
export class JoinRateLimiter {
  /** Failure counts by address, least recently seen first. */
  readonly #failed = new Map<string, { readonly count: number; readonly sinceMs: number }>();

  /** Counts a failed attempt. Throws `rate-limited` if the address is over the limit. */
  recordFailure(address: string, nowMs: number): void {
    const previous = this.#failed.get(address);
    const isNewWindow = previous === undefined || Math.abs(nowMs - previous.sinceMs) >= failedJoinsWindowMs;
    const failed = isNewWindow ? { count: 1, sinceMs: nowMs } : { ...previous, count: previous.count + 1 };
    this.#failed.delete(address);
    this.#failed.set(address, failed);
    if (this.#failed.size > joinRateLimitAddressesMax) this.#evictOldest();
    if (failed.count <= failedJoinsPerAddressMax) return;
    const seconds = Math.ceil((failed.sinceMs + failedJoinsWindowMs - nowMs) / 1000);
    throw new LockstepError(
      'rate-limited',
      `more than ${failedJoinsPerAddressMax} attempts to join failed from ${address}: wait ${seconds} s`,
    );
  }

  #evictOldest(): void {
    for (const oldest of this.#failed.keys()) {
      this.#failed.delete(oldest);
      return;
    }
  }
}
