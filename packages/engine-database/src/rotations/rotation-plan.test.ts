import { expect, test } from 'vitest';
import { changedPlan, isInWindow, nextRotationMs, noPlan, planReply } from './rotation-plan.ts';

const nothing = { rotation_period: undefined, rotation_schedule: undefined, rotation_window: undefined };
const at = Date.UTC(2026, 0, 1, 12, 30);

test.each([
  [{ rotation_period: 60, rotation_schedule: '0 0 * * *' }, /mutually exclusive/],
  [{ rotation_period: 4 }, /5 seconds or more/],
  [{ rotation_period: 60, rotation_window: 3600 }, /invalid with use of rotation_period/],
  [{ rotation_window: 3600 }, /without a rotation_schedule/],
  [{ rotation_schedule: '0 0 * * *', rotation_window: 3599 }, /must be 3600 seconds or more/],
  [{ rotation_schedule: 'at noon' }, /could not parse rotation_schedule/],
  [{ rotation_schedule: '0 0 0 * * *' }, /five fields/],
  [{ rotation_schedule: '0 0 31 2 *' }, /never matches/],
])('rejects %o', (given, why) => {
  expect(() => changedPlan(noPlan, { ...nothing, ...given })).toThrow(why);
});

test('counts a period from the last rotation and evaluates a schedule in UTC', () => {
  const hourly = changedPlan(noPlan, { ...nothing, rotation_period: 3600 });
  expect(nextRotationMs(hourly, at)).toBe(at + 3_600_000);
  const saturdays = changedPlan(hourly, { ...nothing, rotation_schedule: '0 3 * * SAT' });
  expect(new Date(nextRotationMs(saturdays, at)).toISOString()).toBe('2026-01-03T03:00:00.000Z');
  expect(planReply(saturdays)).toEqual({ rotation_schedule: '0 3 * * SAT' });
  expect(changedPlan(saturdays, nothing)).toEqual(saturdays);
});

test('allows rotation only within the window', () => {
  const plan = changedPlan(noPlan, { ...nothing, rotation_schedule: '0 3 * * *', rotation_window: 3600 });
  expect(isInWindow(plan, at, at + 3_600_000)).toBe(true);
  expect(isInWindow(plan, at, at + 3_600_001)).toBe(false);
});
