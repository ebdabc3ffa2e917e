import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { runLoad } from './load.ts';

test('keeps one request in flight per worker in a closed loop', async () => {
  let inFlight = 0;
  let most = 0;
  const { counts, latencies } = await runLoad({
    workers: 3,
    ms: 40,
    send: async () => {
      most = Math.max(most, ++inFlight);
      await pause(1);
      inFlight--;
      return 'applied';
    },
  });
  expect(most).toBe(3);
  expect(latencies.count).toBe(counts.applied);
});

test('includes queueing delay behind a slow response in open-loop latencies', async () => {
  let isFirst = true;
  const { latencies, counts, unsent } = await runLoad({
    workers: 1,
    ms: 100,
    perSecond: 1_000,
    send: async () => {
      if (!isFirst) return 'applied';
      isFirst = false;
      await pause(40);
      return 'applied';
    },
  });
  expect(counts.applied + unsent).toBe(100);
  // Check that the time a request waits to be sent counts as latency. Without it, only 1% of these requests would
  // appear slow (coordinated omission).
  expect(latencies.quantile(0.7)).toBeGreaterThan(5);
});

test('records the waiting time of unsent requests in an open loop', async () => {
  const { latencies, counts, unsent } = await runLoad({
    workers: 1,
    ms: 20,
    perSecond: 1_000,
    send: async () => {
      await pause(30);
      return 'refused';
    },
  });
  expect(counts).toEqual({ applied: 0, refused: 1, unknown: 0 });
  expect(unsent).toBe(19);
  expect(latencies.count).toBe(19);
});
