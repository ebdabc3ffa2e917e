import { LockstepError } from '@lockstep/contract/errors';
import type { StateRollback } from '@lockstep/contract/rollback';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';

/** Storage key that records that an operator ran `lockstep lease resume`. See {@link areExternalCallsAllowed}. */
const externalCallsAllowedStorageKey = 'outside-calls';

/**
 * Returns whether this cluster may change external systems such as databases. After a restore into a new cluster or
 * a forced recovery, returns false until an operator approves. The cluster may be a copy of one that still runs, and
 * its state may lack recent lease renewals, so it could otherwise revoke credentials that are still in use.
 */
export function areExternalCallsAllowed(
  internal: Pick<ReadableState, 'get'>,
  options: { readonly rollbackIndex: number; readonly clusterId: string },
): boolean {
  if (options.rollbackIndex === 0) return true;
  const allowed = internal.get(externalCallsAllowedStorageKey);
  return allowed !== undefined && Buffer.from(allowed).toString() === `${options.clusterId}/${options.rollbackIndex}`;
}

/** Allows one cluster to change external systems until the rollback after the one at `rollbackIndex`. */
export function allowExternalCalls(
  internal: Pick<WritableState, 'put'>,
  { rollbackIndex, clusterId }: { readonly rollbackIndex: number; readonly clusterId: string },
): void {
  internal.put(externalCallsAllowedStorageKey, Buffer.from(`${clusterId}/${rollbackIndex}`));
}

interface ExternalCallPermit {
  readonly areExternalCallsAllowed: () => boolean;
  readonly rollback: StateRollback;
}

/**
 * Returns whether the cluster may issue, renew and revoke credentials on request, and deliver webhooks. None of these
 * depends on a lost write, so the promotion of a standby region does not pause them.
 */
export function areRequestedCallsAllowed(runtime: ExternalCallPermit): boolean {
  return runtime.areExternalCallsAllowed() || runtime.rollback.isPromotion;
}

/**
 * Returns the time of a rollback that awaits `lockstep lease resume`, or 0. Tokens and leases from before that time
 * may have lost a renewal, so their expiry must remove nothing.
 */
export function getPausedRollbackMs(runtime: ExternalCallPermit): number {
  return runtime.areExternalCallsAllowed() ? 0 : runtime.rollback.timeMs;
}

/** Returns whether the leader may end a lease that has expired or is marked for revocation. */
export function mayEndLease(runtime: ExternalCallPermit, { isRevoking, issuedMs, renewedMs }: Lease): boolean {
  if (!areRequestedCallsAllowed(runtime)) return false;
  return isRevoking || Math.max(issuedMs, renewedMs) >= getPausedRollbackMs(runtime);
}

export function createExternalCallsPausedError(): LockstepError {
  return new LockstepError(
    'failed-precondition',
    'this state was restored from a snapshot or recovered by force: this change to another system waits until an operator allows it with `lockstep lease resume`',
    { subcode: 'paused' },
  );
}
