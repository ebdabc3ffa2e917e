import { expect, test } from 'vitest';
import { computeBackoffMs } from './backoff.ts';

test('doubles the delay up to its maximum, also when the power overflows', () => {
  const delays = [0, 1, 2, 3, 32, 2_000].map((retries) => computeBackoffMs(retries, 100, 500));
  expect(delays).toEqual([100, 200, 400, 500, 500, 500]);
  expect(computeBackoffMs(10, 100)).toBe(102_400);
});
