import { randomFillSync } from 'node:crypto';

/** Size of the random byte pool. One refill provides 170 salts. */
const randomPoolBytes = 4 * 1024;

/** Returns `size` cryptographically secure random bytes that the caller owns. */
export type Random = (size: number) => Buffer;

/**
 * Creates a secure random source that generates bytes in bulk for speed. Each result shares memory with the pool, so
 * wiping the result also erases those bytes from the pool.
 */
export function createPooledRandom(): Random {
  let pool = Buffer.alloc(0);
  let used = 0;
  return (size) => {
    if (size > randomPoolBytes / 4) return randomFillSync(Buffer.allocUnsafeSlow(size));
    if (used + size > pool.length) {
      pool = randomFillSync(Buffer.allocUnsafeSlow(randomPoolBytes));
      used = 0;
    }
    used += size;
    return pool.subarray(used - size, used);
  };
}
