/**
 * The conditions in which a mount needs an operator. An engine sets them with `WritableState.setCondition`, except for
 * those about the standby region, which the server sets. The names are stored, and are the label values of
 * `lockstep_mount_conditions`.
 */
export const mountConditions = [
  'rotation-blocked',
  'awaiting-signature',
  'awaiting-key',
  'external-key-failing',
  'outage-budget-low',
  'bundle-refresh-failed',
  'awaiting-standby',
  'ca-not-replicated',
  'awaiting-review',
  'renewal-overdue',
] as const;

export type MountCondition = (typeof mountConditions)[number];
