import { expect, test } from 'vitest';
import { computeCpuBreakdown } from './cpu-breakdown.ts';

test('splits main-thread time by category, lists other threads and omits zeros', () => {
  const threads = new Map([
    ['main', 2],
    ['libuv-worker', 0.5],
    ['signal', 0],
  ]);
  const shares = new Map([
    ['audit', 0.25],
    ['gc', 0.75],
  ] as const);
  expect(computeCpuBreakdown([{ name: 'node-1', threads, shares }], 10_000)).toEqual({
    'node-1': { audit: 50, gc: 150, 'thread libuv-worker': 50 },
  });
});
