/** Maximum size of an ACL policy. It fits thousands of generated rules, and half of `aclSizeMax`. */
export const policyBytesMax: number = 512 * 1024;
/** Maximum number of rules that the warnings of one write name. */
export const rulesPerWarningMax = 10;
/** Maximum length of a rule's path, equal to the longest request path that the listeners accept. */
export const rulePathLengthMax = 4096;
/** Maximum policies per namespace. All their names must fit in one response. */
export const policiesPerNamespaceMax = 10_000;
/**
 * Maximum combined size of a token's policies, in bytes. They are compiled without yielding, which takes up to about
 * 100 ms.
 */
export const aclSizeMax: number = 1024 * 1024;
/** Bytes counted toward `aclSizeMax` for each rule or constraint list. */
export const ruleOverheadBytes = 32;
/** Bytes counted toward `aclSizeMax` for each segment of a path that contains `+`. */
export const wildcardSegmentOverheadBytes = 8;
/** Bytes counted toward `aclSizeMax` for each value in a constraint list. */
export const constraintValueOverheadBytes = 8;
/**
 * Bytes counted toward `aclSizeMax` for each nonexistent policy attached to a token. Such a policy still costs a lookup
 * on every request.
 */
export const aclBytesPerMissingPolicy = 128;
