import type { RolloutStatus } from './rollout-status.ts';

export interface RolloutChange {
  /** The secret's path as the definition writes it. Absent for a change of the definition. */
  readonly path?: string;
  /** Version numbers. 0 stands for a missing or deleted secret. */
  readonly from: number;
  readonly to: number;
}

/** Lists what a rollback must undo: first the definition, and then the secrets that both revisions use. */
export function listRolloutChanges({
  starting,
  newest,
  last_good: good = starting,
}: RolloutStatus): readonly RolloutChange[] {
  return [
    { from: good.version, to: newest.version },
    ...Object.entries(good.secrets).map(([path, from]) => ({ path, from, to: newest.secrets[path] ?? from })),
  ].filter(({ from, to }) => from !== to);
}

/** Describes a change, such as `secret/shop/orders, from version 1 to 2`. */
export function describeRolloutChange({ path = 'the definition', from, to }: RolloutChange): string {
  return `${path}, from version ${from} to ${to || 'a deleted one'}`;
}
