import { expect, test } from 'vitest';
import { compareCost, type CostSubject } from './compare-cost.ts';

test.each([
  [0.8, false],
  [1, false],
  [1.04, false],
  [1.08, true],
])('measures a ratio of %d on a machine that slows down and stalls', async (ratio, isLoss) => {
  let bursts = 0;
  const createSubject = (costMs: number): CostSubject => {
    let cpuMs = 7_000;
    return {
      readCpuSeconds: () => cpuMs / 1_000,
      runBurst: () => {
        bursts += 1;
        const elapsedMs = 100 * costMs * 1.01 ** bursts * (bursts === 13 ? 5 : 1);
        cpuMs += elapsedMs;
        return Promise.resolve({ requests: 100, elapsedMs });
      },
    };
  };
  const compared = await compareCost(createSubject(ratio), createSubject(1), 40);
  expect(compared.cpu_ratio.from).toBeCloseTo(ratio, 2);
  expect(compared.cpu_ratio.to).toBeCloseTo(ratio, 2);
  expect(compared.rate_ratio.from).toBeCloseTo(1 / ratio, 2);
  expect(compared.is_loss).toBe(isLoss);
});

test('reports a loss from work that only every third burst does', async () => {
  const createSubject = (periodicSeconds: number): CostSubject => {
    let bursts = 0;
    return {
      readCpuSeconds: () => bursts + periodicSeconds * Math.floor(bursts / 3),
      runBurst: () => Promise.resolve({ requests: 100, elapsedMs: 500 }).finally(() => bursts++),
    };
  };
  expect((await compareCost(createSubject(1), createSubject(0), 40)).is_loss).toBe(true);
});
