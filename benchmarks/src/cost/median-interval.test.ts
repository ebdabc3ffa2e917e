import { expect, test } from 'vitest';
import { estimateMedian } from './median-interval.ts';

// The ranks are the critical values of the two-sided sign test at 5%, plus one.
test.each([
  [6, 1, 6],
  [9, 2, 8],
  [20, 6, 15],
  [40, 14, 27],
  [100, 40, 61],
  [1_000, 469, 532],
])('bounds the median of %i samples by the ranks %i and %i', (count, from, to) => {
  const samples = Array.from({ length: count }, (_, at) => count - at);
  expect(estimateMedian(samples)).toEqual({ median: (count + 1) / 2, from, to });
});

test('rejects too few samples for an interval', () => {
  expect(() => estimateMedian([1, 2, 3, 4, 5])).toThrow('from 5 samples');
});
