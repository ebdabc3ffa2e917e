import { expect, test } from 'vitest';
import { Histogram } from './histogram.ts';

test('computes quantiles to within 1 percent', () => {
  const histogram = new Histogram();
  for (let ms = 1; ms <= 1_000; ms++) histogram.add(ms);
  for (const share of [0.01, 0.5, 0.99, 1])
    expect(Math.abs(histogram.quantile(share) / (1_000 * share) - 1), `${share}`).toBeLessThanOrEqual(0.0101);
});

test('returns NaN for an empty histogram', () => {
  expect(new Histogram().quantile(0.5)).toBeNaN();
});

test('merges counts from several histograms', () => {
  const fast = new Histogram();
  const slow = new Histogram();
  const all = new Histogram();
  for (let count = 0; count < 99; count++) fast.add(1);
  slow.add(100);
  for (const { counts } of [fast, slow]) all.addAll(counts);
  expect(all.count).toBe(100);
  expect(all.quantile(0.99)).toBeLessThan(1.02);
  expect(all.quantile(1)).toBeGreaterThan(98);
});

test('clamps small values to the first bucket', () => {
  const histogram = new Histogram();
  histogram.add(0);
  expect(histogram.quantile(1)).toBe(0.001);
});
