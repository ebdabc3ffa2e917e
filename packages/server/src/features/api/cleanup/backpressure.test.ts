import { expect, test } from 'vitest';
import { RemovalRateTracker } from './backpressure.ts';

const late = 61_000;

test.each([
  ['removals are on time', 59_000, [100, 100, 100, 100, 100, 100], undefined],
  ['a backlog drains within four seconds', late, [900, 900, 900, 3], undefined],
  ['removals are late for five seconds', late, [100, 100, 100, 100, 100], 80],
  ['a slow database completes a removal every other second', late, [1, 0, 1, 0, 1, 0, 1, 0, 1, 0], 1],
  ['the backlog has drained', late, [100, 100, 100, 100, 100, 0, 0], undefined],
  ['the removal rate has risen', late, [10, 10, ...Array.from({ length: 10 }, () => 1_000)], 800],
])('allowance when %s', (_, lagMs, removedPerSecond, allowance) => {
  const tracker = new RemovalRateTracker();
  const allowances = removedPerSecond.map((count) => {
    tracker.recordRemoval('tokens', count, lagMs);
    tracker.recordRemoval('other', count, 0);
    return tracker.endInterval();
  });
  expect([...(allowances.at(-1) ?? [])]).toEqual(allowance === undefined ? [] : [['tokens', allowance]]);
});
