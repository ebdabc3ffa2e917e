import { LockstepError } from '@lockstep/contract/errors';
import { aclSizeMax, listedValueSize, ruleSize, wildcardSegmentSize } from './limits.ts';
import type { PathPattern, Permissions } from './rule.ts';

/**
 * Returns the bytes that a rule counts toward the ACL size limit, in addition to its text. The limit bounds the time
 * and memory needed to compile an ACL.
 */
export function ruleOverhead({ segments }: PathPattern): number {
  return ruleSize + wildcardSegmentSize * (segments?.length ?? 0);
}

/** Returns the bytes that a rule's parameter constraints count toward the ACL size limit, in addition to their text. */
export function constraintOverhead({ constraints: demands }: Permissions): number {
  if (demands === undefined) return 0;
  const lists = [...demands.allowed.values(), ...demands.denied.values(), demands.required, demands.eventTypes];
  return lists.reduce((sum, values) => sum + ruleSize + listedValueSize * values.length, 0);
}

/** @throws {LockstepError} `denied` if `size`, the sum over a token's policies, exceeds `aclSizeMax`. */
export function requireAclSize(size: number): void {
  if (size > aclSizeMax)
    throw new LockstepError(
      'denied',
      `permission denied: the token's policies exceed the combined size limit of ${aclSizeMax} bytes; attach fewer or smaller policies`,
    );
}
