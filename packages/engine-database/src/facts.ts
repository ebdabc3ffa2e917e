import type { StaticRole } from './facts.generated.ts';

/** Automatic rotation settings: either a period or a cron schedule. */
export type RotationPlan = Pick<StaticRole, 'rotationPeriodSeconds' | 'rotationSchedule' | 'rotationWindowSeconds'>;
