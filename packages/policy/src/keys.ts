/**
 * Key prefix of ACL policy texts. The mount also stores their number at `count`, and password policies under
 * `password/`.
 */
export const policyPrefix = 'acl/';
export const policyCountKey = 'count';

/**
 * Returns the storage key of an ACL policy. A write authorized by the policy must check at commit time that it is
 * unchanged.
 */
export function policyKey(name: string): string {
  return `${policyPrefix}${name}`;
}

export const passwordPolicyPrefix = 'password/';

export function passwordPolicyKey(name: string): string {
  return `${passwordPolicyPrefix}${name}`;
}
