import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';

/**
 * Storage key of the operator's permission to resume changes to external systems after a restore or forced recovery.
 */
export const externalCallsAllowedKey = 'outside-calls';

/**
 * Returns whether this cluster may change external systems such as databases. A restore or forced recovery can lose
 * lease renewals, so lease expiry could drop database users that are still in use. An operator must therefore allow
 * external calls again after every restore or recovery.
 */
export function areExternalCallsAllowed(
  host: Pick<ReadableState, 'get'>,
  options: { readonly rollbackIndex: number; readonly clusterId: string },
): boolean {
  if (options.rollbackIndex === 0) return true;
  const allowed = host.get(externalCallsAllowedKey);
  return allowed !== undefined && Buffer.from(allowed).toString() === `${options.clusterId}/${options.rollbackIndex}`;
}

export function createExternalCallsPausedError(): LockstepError {
  return new LockstepError(
    'failed-precondition',
    'this state was restored from a snapshot or recovered by force: nothing is changed on other systems before an operator allows it with `lockstep lease resume`',
  );
}
