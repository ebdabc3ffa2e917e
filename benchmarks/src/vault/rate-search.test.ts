import { Histogram } from '@lockstep/test/support/histogram';
import { expect, test } from 'vitest';
import { type LoadResult, runLoad } from '../load.ts';
import { judgeStep, searchRate, type Verdict } from './rate-search.ts';

const search = (first: number, capacity: number) =>
  searchRate(first, (rate) => Promise.resolve({ rate, verdict: rate <= capacity ? 'ok' : 'too slow' } as const));

test.each([1, 37, 399, 400, 1_500])('finds a capacity of %i a second within 5%', async (capacity) => {
  const { highest, limit } = await search(400, capacity);
  expect(highest?.rate).toBeLessThanOrEqual(capacity);
  expect(highest?.rate).toBeGreaterThanOrEqual(capacity / 1.05);
  expect(limit?.rate).toBeGreaterThan(capacity);
});

test('ends if no rate passes, or every rate does', async () => {
  expect(await search(8, 0)).toMatchObject({ highest: undefined, limit: { rate: 1 }, steps: { length: 4 } });
  expect(await search(8, Infinity)).toMatchObject({ limit: undefined, steps: { length: 10 } });
});

test.each<readonly [slow: number, changes: Partial<LoadResult>, perSecond: number, verdict: Verdict]>([
  [1, {}, 100, 'ok'],
  [2, {}, 100, 'too slow'],
  [0, { unsent: 2 }, 100, 'too slow'],
  [0, { counts: { applied: 100, refused: 1, unknown: 0 } }, 100, 'failed requests'],
  [0, { counts: { applied: 100, refused: 0, unknown: 1 } }, 100, 'failed requests'],
  [0, { generator: { utilization: 1, delayMs: 1 } }, 100, 'ok'],
  [2, { generator: { utilization: 1, delayMs: 1 } }, 100, 'generator limit'],
  [2, { generator: { utilization: 0.2, delayMs: 60 } }, 100, 'generator limit'],
  [2, {}, 50_000, 'generator limit'],
])('judges %i slow requests of 100 with %j at %i a second: %s', (slow, changes, perSecond, verdict) => {
  const latencies = new Histogram();
  for (let request = 0; request < 100; request++) latencies.add(request < slow ? 200 : 10);
  const counts = { applied: 100, refused: 0, unknown: 0 };
  const generator = { utilization: 0.2, delayMs: 1 };
  const result = { latencies, counts, generator, unsent: 0, elapsedMs: 1_000, longestGapMs: 10, slices: [] };
  expect(judgeStep({ ...result, ...changes }, 100, perSecond)).toBe(verdict);
});

test('attributes the latency to a load generator that needs 5 ms to send each request', async () => {
  const send = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    return Promise.resolve('applied' as const);
  };
  expect(judgeStep(await runLoad({ workers: 1, ms: 50, perSecond: 1_000, send }), 10)).toBe('generator limit');
});
