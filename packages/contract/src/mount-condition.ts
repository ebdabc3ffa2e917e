/**
 * The conditions in which a mount needs an operator. An engine sets them with `WritableState.setCondition`. The names are
 * stored, and are the label values of `lockstep_mount_conditions`.
 */
export const mountConditions = ['rotation-blocked', 'awaiting-signature', 'bundle-refresh-failed'] as const;

export type MountCondition = (typeof mountConditions)[number];
