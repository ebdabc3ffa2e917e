import { expect, test } from 'vitest';
import { RenewalSchedule } from './renewal-schedule.ts';

const hourMs = 3_600_000;

test('renews certificates that were issued together at one time, which differs between schedules', () => {
  const pickTimes = (schedule: RenewalSchedule): number[] => [0, 0, 0].map(() => schedule.pickTimeMs(0, hourMs));
  const times = Array.from({ length: 4 }, () => new Set(pickTimes(new RenewalSchedule())));
  expect(times.map(({ size }) => size)).toEqual([1, 1, 1, 1]);
  expect(new Set(times.flatMap((set) => [...set])).size).toBeGreaterThan(1);
});

test('renews every certificate after 45% to 55% of its lifetime', () => {
  const schedule = new RenewalSchedule();
  for (let nowMs = 0; nowMs < 2 * hourMs; nowMs += 60_000)
    for (const lifetimeMs of [60_000, hourMs, 24 * hourMs]) {
      const fraction = (schedule.pickTimeMs(nowMs, lifetimeMs) - nowMs) / lifetimeMs;
      expect(Math.abs(fraction - 0.5)).toBeLessThan(0.050_001);
    }
});
