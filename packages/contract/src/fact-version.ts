import { LockstepError } from './errors.ts';

/**
 * The newest fact version that this build supports. A new cluster starts at this version. An existing cluster activates
 * it only after every member runs this build and an operator runs `lockstep upgrade finish`.
 * Increment it when adding a fact type or a field that `apply` reads, unless it has already been incremented since the
 * last release.
 */
export const newestFactVersion = 9;

/** The fact version that introduced services and enrolled hosts. */
export const serviceFactVersion = 8;

/** The fact version that introduced owner records, the links of a service's authors, and the retained edits of derived objects. */
export const serviceOwnerFactVersion = 9;

/** The oldest fact version that this build reads. A node refuses a state or a saved snapshot below it. */
export const oldestFactVersion = 5;

/** The last build that reads fact versions below `oldestFactVersion`, and can upgrade them. */
export const oldestSupportedBuild = '827e6a6b';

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
