import { randomFillSync } from 'node:crypto';
import { randomPoolBytes } from './limits.ts';

/** Returns `size` cryptographically secure random bytes that the caller owns. */
export type Random = (size: number) => Buffer;

/**
 * Creates a buffered secure random source, which cuts the cost of 24 bytes from 4 µs to 0.1 µs. Results are views of
 * the pool, so wiping one leaves no copy.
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
