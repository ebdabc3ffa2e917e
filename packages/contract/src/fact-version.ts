import { LockstepError } from './errors.ts';

/**
 * The newest fact version that this build supports. A new cluster starts at this version. An existing cluster activates
 * it only after every member runs this build and an operator runs `lockstep upgrade finish`.
 * See docs/design/change-a-format.md for when to raise it.
 */
export const newestFactVersion = 15;

/**
 * The oldest fact version at which this build writes. A node raises the version before it, that of 0.1.0-rc.2, ahead of
 * its first write. Handlers therefore need no check for the features of this version or an earlier one.
 */
export const oldestWrittenFactVersion = 14;

/** The oldest fact version that this build applies. A node refuses a state or a log entry below it. */
export const oldestFactVersion = 12;

/**
 * The fact version of 0.1.0-rc.1. This build does not restore, join or lead a cluster at this version. It still applies
 * such facts, because 0.1.0-rc.2 wrote them between its restore of a snapshot of 0.1.0-rc.1 and the end of that move.
 */
export const rc1FactVersion = 12;

/**
 * Throws `failed-precondition` if the cluster has not yet been upgraded to support `feature`. `since` is the fact
 * format version that introduced the feature.
 */
export function requireFactVersion(active: { readonly factVersion: number }, since: number, feature: string): void {
  if (active.factVersion >= since) return;
  throw new LockstepError(
    'failed-precondition',
    `${feature} needs a finished upgrade: see lockstep upgrade status, then run lockstep upgrade finish`,
  );
}
