import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';

/** Storage key that records that an operator ran `lockstep lease resume`. See {@link areExternalCallsAllowed}. */
export const externalCallsAllowedStorageKey = 'outside-calls';

/**
 * Returns whether this cluster may change external systems such as databases. After a snapshot restore or forced
 * recovery, returns false until an operator approves. The restored state may lack recent lease renewals, so the cluster
 * could otherwise revoke credentials that are still in use.
 */
export function areExternalCallsAllowed(
  host: Pick<ReadableState, 'get'>,
  options: { readonly rollbackIndex: number; readonly clusterId: string },
): boolean {
  if (options.rollbackIndex === 0) return true;
  const allowed = host.get(externalCallsAllowedStorageKey);
  return allowed !== undefined && Buffer.from(allowed).toString() === `${options.clusterId}/${options.rollbackIndex}`;
}

export function createExternalCallsPausedError(): LockstepError {
  return new LockstepError(
    'failed-precondition',
    'this state was restored from a snapshot or recovered by force: nothing is changed on other systems before an operator allows it with `lockstep lease resume`',
  );
}
