/** Storage key prefix of ACL policies. */
export const policyPrefix = 'acl/';
export const policyCountStorageKey = 'count';

/**
 * Returns the storage key of an ACL policy. A write that the policy authorizes must commit only if this key is still
 * unchanged.
 */
export function policyStorageKey(name: string): string {
  return `${policyPrefix}${name}`;
}

export const passwordPolicyPrefix = 'password/';

export function passwordPolicyStorageKey(name: string): string {
  return `${passwordPolicyPrefix}${name}`;
}
