import { expect, test } from 'vitest';
import { JoinRateLimiter, joinRateLimitAddressesMax } from './join-rate-limiter.ts';
import { failedJoinsPerAddressMax, failedJoinsWindowMs } from './limits.ts';

/** Returns a limiter in which one address has used all of its attempts. */
function createLimiterAtLimit(): JoinRateLimiter {
  const limiter = new JoinRateLimiter();
  for (let time = 0; time < failedJoinsPerAddressMax; time++) limiter.recordFailure('10.0.0.1', 1_000 + time);
  return limiter;
}

test('rate-limits only the address that exceeds the limit', () => {
  const limiter = createLimiterAtLimit();
  expect(() => limiter.recordFailure('10.0.0.1', 2_000)).toThrow(
    expect.objectContaining({ code: 'rate-limited', message: expect.stringContaining('wait 59 s') }),
  );
  limiter.recordFailure('10.0.0.2', 2_000);
});

test('resets the count one minute after the first failure', () => {
  const limiter = createLimiterAtLimit();
  expect(() => limiter.recordFailure('10.0.0.1', 999 + failedJoinsWindowMs)).toThrow('wait 1 s');
  limiter.recordFailure('10.0.0.1', 1_000 + failedJoinsWindowMs);
});

test('evicts the least recently seen address when full', () => {
  const limiter = createLimiterAtLimit();
  for (let other = 1; other < joinRateLimitAddressesMax; other++) limiter.recordFailure(`other-${other}`, 2_000);
  expect(() => limiter.recordFailure('10.0.0.1', 2_000)).toThrow();
  for (let other = 0; other < joinRateLimitAddressesMax; other++) limiter.recordFailure(`more-${other}`, 2_000);
  limiter.recordFailure('10.0.0.1', 2_000);
});
