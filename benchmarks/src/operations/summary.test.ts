import { expect, test } from 'vitest';
import { type MeasuredRow, summarizeOperations } from './summary.ts';

function buildRow(name: string, lockstepMs: number, bareMs?: number): MeasuredRow {
  const bare = bareMs === undefined ? undefined : { cpu_ms: bareMs, latency_ms: 1 };
  return {
    name,
    count: 1,
    lockstep: { cpu_ms: lockstepMs, latency_ms: 1 },
    openbao: { cpu_ms: 1, latency_ms: 3 },
    bare,
  };
}

test('sorts the worst row first, and takes the geometric mean of the ratios', () => {
  const summary = summarizeOperations([buildRow('fast', 0.125), buildRow('slow', 2)]);
  expect(summary.operations.map((row) => [row.name, row.cpu_ratio])).toEqual([
    ['slow', 0.5],
    ['fast', 8],
  ]);
  expect(summary.geometric_mean).toEqual({ cpu_ratio: expect.closeTo(2), latency_ratio: expect.closeTo(3) });
});

test('excuses a slow row only if its control is slow too', () => {
  const rows = [buildRow('no control', 2), buildRow('fast control', 2, 1), buildRow('slow control', 2, 1.5)];
  expect(summarizeOperations(rows).below_minimum).toEqual(['no control', 'fast control']);
});
