import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';

/** Host mount key that stores the restore or recovery for which an operator has allowed changes to external systems. */
export const outsideCallsKey = 'outside-calls';

/**
 * Whether this cluster may act on other systems. A restore or recovery can lose lease renewals, and expiry would then drop users that are
 * still in use. So each one needs an operator's permission, given in this cluster.
 */
export function mayCallOutside(
  host: Pick<ReadableState, 'get'>,
  of: { readonly rollbackIndex: number; readonly clusterId: string },
): boolean {
  if (of.rollbackIndex === 0) return true;
  const allowed = host.get(outsideCallsKey);
  return allowed !== undefined && Buffer.from(allowed).toString() === `${of.clusterId}/${of.rollbackIndex}`;
}

export function outsideCallsRefused(): LockstepError {
  return new LockstepError(
    'failed-precondition',
    'this state was restored from a snapshot or recovered by force: nothing is changed on other systems before an operator allows it with `lockstep lease resume`',
  );
}
