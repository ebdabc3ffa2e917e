import { expect, it } from 'vitest';
import { AuditWriteLatency, recentLatencyAgeMsMax } from './write-latency.ts';

const repeat = (count: number, waitMs: number): number[] => Array.from({ length: count }, () => waitMs);

it.each([
  ['no line', [], undefined],
  ['a single stall', [...repeat(20, 1), 4_000], 1],
  ['a device that has become slow', [...repeat(1_000, 1), ...repeat(5, 800)], 800],
  ['a device that has recovered', [...repeat(1_000, 800), ...repeat(5, 1)], 1],
])('reports the recent wait after %s', (_, waits, expected) => {
  const latency = new AuditWriteLatency();
  for (const waitMs of waits) latency.record(-waitMs, 0);
  expect(latency.getRecentMs(0)).toBe(expected);
  expect(latency.getRecentMs(recentLatencyAgeMsMax + 1)).toBeUndefined();
});
