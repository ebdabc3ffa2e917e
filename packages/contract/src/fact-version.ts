import { LockstepError } from './errors.ts';

/**
 * The newest fact version that this build understands. A new cluster starts with it. An existing cluster records nothing of it until every
 * member runs this build and an operator has run `lockstep upgrade finish`. Raise it with the first new kind of fact, or new field that
 * apply reads, after a release.
 */
export const newestFactVersion = 4;

/** Throws `failed-precondition` while the cluster's fact version is below `since`, the version that introduced the feature. */
export function requireFactVersion(inForce: { readonly factVersion: number }, since: number, feature: string): void {
  if (inForce.factVersion >= since) return;
  throw new LockstepError(
    'failed-precondition',
    `${feature} needs a finished upgrade: see lockstep upgrade status, then run lockstep upgrade finish`,
  );
}
