import type { StaticRole } from './facts.generated.ts';

/** When a password changes by itself: after a period, or by a schedule. */
export type RotationPlan = Pick<StaticRole, 'rotationPeriodSeconds' | 'rotationSchedule' | 'rotationWindowSeconds'>;
