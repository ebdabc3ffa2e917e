import { LockstepError } from '@lockstep/contract/errors';
import { aclSizeMax, constraintValueOverheadBytes, ruleOverheadBytes, wildcardSegmentOverheadBytes } from './limits.ts';
import type { PathPattern, Permissions } from './rule.ts';

/**
 * Returns the bytes that a rule counts toward the ACL size limit, in addition to its text. The limit bounds the time
 * and memory needed to compile an ACL.
 */
export function estimateRuleOverheadBytes({ segments }: PathPattern): number {
  return ruleOverheadBytes + wildcardSegmentOverheadBytes * (segments?.length ?? 0);
}

/** Returns the bytes that a rule's parameter constraints count toward the ACL size limit, in addition to their text. */
export function estimateConstraintOverheadBytes({ constraints }: Permissions): number {
  if (constraints === undefined) return 0;
  const lists = [
    ...constraints.allowed.values(),
    ...constraints.denied.values(),
    constraints.required,
    constraints.eventTypes,
  ];
  return lists.reduce((sum, values) => sum + ruleOverheadBytes + constraintValueOverheadBytes * values.length, 0);
}

/** @throws {LockstepError} `denied` if `size`, the sum over a token's policies, exceeds `aclSizeMax`. */
export function requireAclSizeWithinLimit(size: number): void {
  if (size > aclSizeMax)
    throw new LockstepError(
      'denied',
      `permission denied: the token's policies exceed the combined size limit of ${aclSizeMax} bytes; attach fewer or smaller policies`,
    );
}
