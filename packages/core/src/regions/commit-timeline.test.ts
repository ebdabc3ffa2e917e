import { expect, test } from 'vitest';
import { CommitTimeline, commitTimelineErrorRatio } from './commit-timeline.ts';

test('measures a lag from the first missing entry, not from the last stored one', () => {
  const timeline = new CommitTimeline();
  timeline.record(5, 1_000);
  timeline.record(5, 2_000);
  timeline.record(6, 60_000);
  expect([4, 5, 6].map((index) => timeline.getLagMs(index, 60_500))).toEqual([59_500, 500, 0]);
});

test('keeps a day of commits in a small space, and never understates a lag', () => {
  const timeline = new CommitTimeline();
  const count = 864_000;
  for (let index = 1; index <= count; index++) timeline.record(index, index * 100);
  expect(timeline.size).toBeLessThan(1_000);
  for (const missing of [1, 10, 1_000, 36_000, 500_000, count]) {
    const lagMs = timeline.getLagMs(count - missing, count * 100);
    const exactMs = (missing - 1) * 100;
    expect(lagMs).toBeGreaterThanOrEqual(exactMs);
    expect(lagMs).toBeLessThanOrEqual(exactMs * (1 + commitTimelineErrorRatio));
  }
});
