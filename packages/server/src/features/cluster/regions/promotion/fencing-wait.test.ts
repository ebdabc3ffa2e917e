import { expect, test } from 'vitest';
import { createFencingWait, fencingWaitMsMax } from './fencing-wait.ts';

/** Node 1 is in `east`, and the nodes 2 to 4 are in `west`. */
function createLeader(primaryRegion: string | undefined) {
  const members = [1, 2, 3, 4].map((node) => ({ node, region: node === 1 ? 'east' : 'west' }));
  const status = { membership: { memberList: { members, primaryRegion } }, reports: new Set([1]) };
  const clock = { nowMs: 5 };
  const mayRunJobs = createFencingWait({ status: () => Object(status) }, () => clock.nowMs);
  return { heard: status.reports, clock, mayRunJobs };
}

test('postpones jobs until a majority of the standby has reported once', () => {
  const { heard, mayRunJobs } = createLeader('east');
  heard.add(2);
  expect(mayRunJobs()).toBe(false);
  heard.add(3);
  expect(mayRunJobs()).toBe(true);
  heard.clear();
  expect(mayRunJobs()).toBe(true);
});

test('waits a bounded time for an absent standby, counted from the first attempt to run a job', () => {
  const { clock, mayRunJobs } = createLeader('east');
  const results = [10 * fencingWaitMsMax, fencingWaitMsMax - 1, 1].map((elapsedMs) => {
    clock.nowMs += elapsedMs;
    return mayRunJobs();
  });
  expect(results).toEqual([false, false, true]);
});

test('does not wait in a cluster that names no primary', () => {
  expect(createLeader(undefined).mayRunJobs()).toBe(true);
});
