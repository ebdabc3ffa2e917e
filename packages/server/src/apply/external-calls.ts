import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';

/** Host mount key that stores the restore or recovery for which an operator has allowed changes to external systems. */
export const externalCallsKey = 'outside-calls';

/**
 * Whether this cluster may act on other systems. A restore or recovery can lose lease renewals, and expiry would then drop users that are
 * still in use. So each one needs an operator's permission, given in this cluster.
 */
export function areExternalCallsAllowed(
  host: Pick<ReadableState, 'get'>,
  options: { readonly rollbackIndex: number; readonly clusterId: string },
): boolean {
  if (options.rollbackIndex === 0) return true;
  const allowed = host.get(externalCallsKey);
  return allowed !== undefined && Buffer.from(allowed).toString() === `${options.clusterId}/${options.rollbackIndex}`;
}

export function externalCallsPausedError(): LockstepError {
  return new LockstepError(
    'failed-precondition',
    'this state was restored from a snapshot or recovered by force: nothing is changed on other systems before an operator allows it with `lockstep lease resume`',
  );
}
