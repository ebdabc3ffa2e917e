/**
 * Returns an exponential delay in milliseconds, without jitter.
 *
 * @param retries - Number of earlier delays. The result is `initialMs` for 0, and doubles with each one.
 * @param maxMs - Upper bound of the result. Omit it only if `retries` is bounded.
 */
export function computeBackoffMs(retries: number, initialMs: number, maxMs: number = Infinity): number {
  return Math.min(initialMs * 2 ** retries, maxMs);
}
