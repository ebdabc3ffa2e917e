import { LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { Cron } from 'croner';
import type { RotationPlan } from '../facts.ts';

/** Minimum rotation period, as in Vault. With less, passwords would change faster than clients can fetch them. */
const rotationPeriodSecondsMin = 5;
/** Minimum rotation window, as in Vault, so that a brief outage does not skip a scheduled rotation. */
const rotationWindowSecondsMin = 3_600;

export const rotationPlanFields = {
  rotation_period: durationField({ description: 'Interval between rotations; at least 5 seconds' }),
  rotation_schedule: textField({
    description: 'Cron schedule in UTC, such as "0 3 * * SAT"; an alternative to rotation_period',
    max: 200,
  }),
  rotation_window: durationField({
    description: 'Time after the scheduled start in which a rotation may run before it is skipped; at least 1 hour',
  }),
};

export const emptyRotationPlan: RotationPlan = {
  rotationPeriodSeconds: 0,
  rotationSchedule: '',
  rotationWindowSeconds: 0,
};

/**
 * Applies request fields to a rotation plan. Setting a period clears the schedule, and vice versa. A zero value
 * clears its own setting. Throws `invalid-input` with Vault's messages.
 */
export function updateRotationPlan(before: RotationPlan, fields: FieldValues<typeof rotationPlanFields>): RotationPlan {
  const refuse = (reason: string): never => {
    throw new LockstepError('invalid-input', reason);
  };
  const { rotation_period: period = 0, rotation_schedule: schedule = '', rotation_window: window } = fields;
  if (period > 0 && schedule !== '')
    refuse(
      'mutually exclusive fields rotation_period and rotation_schedule were both specified; only one of them can be provided',
    );
  if (period > 0) {
    if (period < rotationPeriodSecondsMin)
      refuse(`rotation_period must be ${rotationPeriodSecondsMin} seconds or more`);
    if ((window ?? 0) > 0) refuse('rotation_window is invalid with use of rotation_period');
    return { ...emptyRotationPlan, rotationPeriodSeconds: period };
  }
  const rotationSchedule = fields.rotation_schedule ?? before.rotationSchedule;
  const rotationWindowSeconds = window ?? (rotationSchedule === '' ? 0 : before.rotationWindowSeconds);
  if (rotationSchedule === '' && rotationWindowSeconds > 0)
    refuse('rotation_window is invalid without a rotation_schedule');
  if (rotationWindowSeconds > 0 && rotationWindowSeconds < rotationWindowSecondsMin)
    refuse(`rotation_window must be ${rotationWindowSecondsMin} seconds or more`);
  if (schedule !== '') validateSchedule(schedule);
  // Return only the rotation fields. Spreading `before` could copy unrelated fields of a connection or role.
  const rotationPeriodSeconds = rotationSchedule === '' ? (fields.rotation_period ?? before.rotationPeriodSeconds) : 0;
  return { rotationPeriodSeconds, rotationSchedule, rotationWindowSeconds };
}

function validateSchedule(schedule: string): void {
  try {
    if (parseCron(schedule).nextRun(new Date(0)) !== null) return;
  } catch (cause) {
    throw new LockstepError(
      'invalid-input',
      `could not parse rotation_schedule "${schedule}": it must be a cron expression with five fields`,
      { cause },
    );
  }
  throw new LockstepError('invalid-input', `rotation_schedule "${schedule}" never matches a date`);
}

/** As in Vault, a prefix such as `CRON_TZ=Europe/Oslo` selects the time zone. */
function parseCron(schedule: string): Cron {
  const [prefix = '', timezone = 'UTC'] = /^(?:CRON_)?TZ=(\S+)\s+/.exec(schedule) ?? [];
  return new Cron(schedule.slice(prefix.length), { timezone, mode: '5-part', paused: true });
}

export function hasAutomaticRotation(plan: RotationPlan): boolean {
  return plan.rotationPeriodSeconds > 0 || plan.rotationSchedule !== '';
}

export function isSameRotationPlan(one: RotationPlan, other: RotationPlan): boolean {
  return (
    one.rotationPeriodSeconds === other.rotationPeriodSeconds &&
    one.rotationSchedule === other.rotationSchedule &&
    one.rotationWindowSeconds === other.rotationWindowSeconds
  );
}

/** Returns the first rotation time after `afterMs`, or 0 if there is none. */
export function getNextRotationMs(plan: RotationPlan, afterMs: number): number {
  if (plan.rotationSchedule !== '') return parseCron(plan.rotationSchedule).nextRun(new Date(afterMs))?.getTime() ?? 0;
  return plan.rotationPeriodSeconds > 0 ? afterMs + plan.rotationPeriodSeconds * 1_000 : 0;
}

/**
 * Decides what the timer of a rotation does.
 *
 * @param rewoundMs - `ReadableState.rewoundMs` of the record. A rewind moves `rotateAtMs` off the dates of a schedule.
 * @returns The time to which the rotation is postponed, or undefined if it runs now.
 */
export function findPostponedRotationMs(
  plan: RotationPlan & { readonly rotateAtMs: number },
  nowMs: number,
  rewoundMs: number,
): number | undefined {
  const isOffSchedule = rewoundMs > 0 && plan.rotationSchedule !== '';
  if (isOffSchedule || !isInRotationWindow(plan, plan.rotateAtMs, nowMs)) return getNextRotationMs(plan, nowMs);
  return plan.rotateAtMs > nowMs ? plan.rotateAtMs : undefined;
}

/** Returns whether a rotation scheduled for `dueMs` may still run at `nowMs`. */
export function isInRotationWindow(plan: RotationPlan, dueMs: number, nowMs: number): boolean {
  return plan.rotationWindowSeconds === 0 || nowMs <= dueMs + plan.rotationWindowSeconds * 1_000;
}

/** Formats a rotation plan as Vault's response fields. */
export function formatRotationPlan(plan: RotationPlan): JsonObject {
  if (plan.rotationSchedule === '') return { rotation_period: plan.rotationPeriodSeconds };
  const window = plan.rotationWindowSeconds === 0 ? {} : { rotation_window: plan.rotationWindowSeconds };
  return { rotation_schedule: plan.rotationSchedule, ...window };
}
