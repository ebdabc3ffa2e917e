import { expect, test } from 'vitest';
import {
  updateRotationPlan,
  isInRotationWindow,
  getNextRotationMs,
  emptyRotationPlan,
  formatRotationPlan,
} from './rotation-plan.ts';

const unsetFields = { rotation_period: undefined, rotation_schedule: undefined, rotation_window: undefined };
const nowMs = Date.UTC(2026, 0, 1, 12, 30);

test.each([
  [{ rotation_period: 60, rotation_schedule: '0 0 * * *' }, /mutually exclusive/],
  [{ rotation_period: 4 }, /5 seconds or more/],
  [{ rotation_period: 60, rotation_window: 3600 }, /invalid with use of rotation_period/],
  [{ rotation_window: 3600 }, /without a rotation_schedule/],
  [{ rotation_schedule: '0 0 * * *', rotation_window: 3599 }, /must be 3600 seconds or more/],
  [{ rotation_schedule: 'at noon' }, /could not parse rotation_schedule/],
  [{ rotation_schedule: '0 0 0 * * *' }, /five fields/],
  [{ rotation_schedule: 'TZ=Nowhere 0 0 * * *' }, /could not parse rotation_schedule/],
  [{ rotation_schedule: '0 0 31 2 *' }, /never matches/],
])('rejects %o', (fields, expectedError) => {
  expect(() => updateRotationPlan(emptyRotationPlan, { ...unsetFields, ...fields })).toThrow(expectedError);
});

test('counts a period from the last rotation and evaluates a schedule in UTC', () => {
  const hourly = updateRotationPlan(emptyRotationPlan, { ...unsetFields, rotation_period: 3600 });
  expect(getNextRotationMs(hourly, nowMs)).toBe(nowMs + 3_600_000);
  const saturdays = updateRotationPlan(hourly, { ...unsetFields, rotation_schedule: '0 3 * * SAT' });
  expect(new Date(getNextRotationMs(saturdays, nowMs)).toISOString()).toBe('2026-01-03T03:00:00.000Z');
  expect(formatRotationPlan(saturdays)).toEqual({ rotation_schedule: '0 3 * * SAT' });
  expect(updateRotationPlan(saturdays, unsetFields)).toEqual(saturdays);
});

test('allows rotation only within the window', () => {
  const plan = updateRotationPlan(emptyRotationPlan, {
    ...unsetFields,
    rotation_schedule: '0 3 * * *',
    rotation_window: 3600,
  });
  expect(isInRotationWindow(plan, nowMs, nowMs + 3_600_000)).toBe(true);
  expect(isInRotationWindow(plan, nowMs, nowMs + 3_600_001)).toBe(false);
});

test.each(['CRON_TZ', 'TZ'])('evaluates a schedule in the time zone of its %s prefix', (prefix) => {
  const plan = { ...emptyRotationPlan, rotationSchedule: `${prefix}=Europe/Oslo 0 3 * * *` };
  expect(new Date(getNextRotationMs(plan, nowMs)).toISOString()).toBe('2026-01-02T02:00:00.000Z');
});

test('a zero value clears only its own setting', () => {
  const periodic = { ...emptyRotationPlan, rotationPeriodSeconds: 60 };
  const scheduled = { ...emptyRotationPlan, rotationSchedule: '0 3 * * *', rotationWindowSeconds: 3600 };
  const noPeriod = { ...unsetFields, rotation_period: 0 };
  const noSchedule = { ...unsetFields, rotation_schedule: '' };
  expect(updateRotationPlan(periodic, noPeriod)).toEqual(emptyRotationPlan);
  expect(updateRotationPlan(periodic, noSchedule)).toEqual(periodic);
  expect(updateRotationPlan(scheduled, noSchedule)).toEqual(emptyRotationPlan);
  expect(updateRotationPlan(scheduled, noPeriod)).toEqual(scheduled);
});
