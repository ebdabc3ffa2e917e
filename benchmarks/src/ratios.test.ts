import { expect, test } from 'vitest';
import { compareRatioToTarget, computeClusterRatioPerRound } from './ratios.ts';

test('computes per-round ratios and reports their median', () => {
  const wide = [{ cpu: 30 }, { cpu: 12 }, { cpu: 16 }];
  const small = [{ cpu: 10 }, { cpu: 10 }, { cpu: 10 }];
  const ratios = computeClusterRatioPerRound(wide, small, ({ cpu }) => cpu);
  expect(ratios).toEqual([3, 1.2, 1.6]);
  expect(compareRatioToTarget('cpu', ratios)).toEqual({
    figure: 'cpu',
    most: 1.5,
    measured: 1.6,
    rounds: 3,
    rounds_from: 1.2,
    rounds_to: 3,
    is_met: false,
  });
  expect(compareRatioToTarget('cpu', [1.5])).toMatchObject({ measured: 1.5, is_met: true });
});

test('skips incomplete rounds and misses the target if none remain', () => {
  expect(
    computeClusterRatioPerRound([{ cpu: 2 }, { cpu: 3 }], [{ cpu: Number.NaN }, { cpu: 1 }], ({ cpu }) => cpu),
  ).toEqual([3]);
  expect(computeClusterRatioPerRound([{ cpu: 2 }, { cpu: 3 }], [{ cpu: 1 }], ({ cpu }) => cpu)).toEqual([2]);
  expect(compareRatioToTarget('cpu', [])).toMatchObject({ is_met: false });
});
