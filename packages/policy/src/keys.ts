/** Storage key prefix of ACL policies. */
export const policyPrefix = 'acl/';
export const policyCountStorageKey = 'count';

/**
 * Returns the storage key of an ACL policy. If the policy authorizes a write, that write must commit only if the policy
 * is still unchanged.
 */
export function policyStorageKey(name: string): string {
  return `${policyPrefix}${name}`;
}

export const passwordPolicyPrefix = 'password/';

export function passwordPolicyStorageKey(name: string): string {
  return `${passwordPolicyPrefix}${name}`;
}
