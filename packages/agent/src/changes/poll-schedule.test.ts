import { expect, test } from 'vitest';
import { PollSchedule } from './poll-schedule.ts';

const hourMs = 3_600_000;

test('gives each agent its own period below the interval', () => {
  const delaysMs = Array.from({ length: 1_000 }, () => new PollSchedule(hourMs).getDelayMs());
  expect(Math.min(...delaysMs)).toBeGreaterThan(0.7 * hourMs);
  expect(Math.max(...delaysMs)).toBeLessThan(hourMs);
  expect(new Set(delaysMs.map((ms) => Math.floor(ms / 60_000))).size).toBeGreaterThan(4);
});

test('puts a later poll on the same schedule', () => {
  const schedule = new PollSchedule(hourMs);
  expect(schedule.getDelayMs(5) / schedule.getDelayMs()).toBeCloseTo(5, 1);
});
