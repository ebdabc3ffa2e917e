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
        const elapsedMs = 100 * costMs * 1.01 ** bursts * (bursts % 13 === 0 ? 5 : 1);
        cpuMs += elapsedMs;
        return Promise.resolve({ requests: 100, elapsedMs });
      },
    };
  };
  const compared = await compareCost(createSubject(ratio), createSubject(1), 40);
  expect(compared.cpu_ratio.from).toBeCloseTo(ratio / 1.01, 2);
  expect(compared.cpu_ratio.to).toBeCloseTo(ratio * 1.01, 2);
  expect(compared.rate_ratio.from).toBeCloseTo(1 / ratio / 1.01, 2);
  expect(compared.is_loss).toBe(isLoss);
});
