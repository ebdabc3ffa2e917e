/**
 * Key prefix of ACL policy texts. The mount also stores their number at `count`, and password policies under
 * `password/`.
 */
export const policyPrefix = 'acl/';
export const policyCountKey = 'count';

/** Returns the state key of a policy. A decision that relies on the policy must expect this key to be unchanged. */
export function policyKey(name: string): string {
  return `${policyPrefix}${name}`;
}

export const passwordPolicyPrefix = 'password/';

export function passwordPolicyKey(name: string): string {
  return `${passwordPolicyPrefix}${name}`;
}
