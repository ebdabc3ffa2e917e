/** Maximum size of an ACL policy. It fits thousands of generated rules, and half of `aclSizeMax`. */
export const policyBytesMax: number = 512 * 1024;
/**
 * Maximum number of words, strings and punctuation marks in a policy. A typical rule has 12 to 20. This bounds the time
 * of one compilation, which does not yield, to less than 100 ms.
 */
export const hclTokensMax = 65_536;
/** Maximum size of a password policy, which is parsed for each password. */
export const passwordPolicyBytesMax: number = 64 * 1024;
/** Maximum number of rules that the warnings of one write name. */
export const rulesPerWarningMax = 10;
/** Maximum nesting depth of blocks and lists, which protects the parser's stack. A policy needs only three levels. */
export const hclNestingDepthMax = 16;
/**
 * Maximum number of path segments in a policy, summed over its rules that use the `+` wildcard. Matching one request
 * may examine every segment, which takes about 10 ms.
 */
export const wildcardPathSegmentsPerPolicyMax = 16_384;
/** Maximum length of a rule's path, equal to the longest request path that the listeners accept. */
export const rulePathLengthMax = 4096;
/** Maximum policies per namespace. All their names must fit in one response. */
export const policiesPerNamespaceMax = 10_000;
/** Maximum length of user input quoted in an error: enough to locate the problem without flooding logs. */
export const errorExcerptLengthMax = 40;
/** Maximum total length of the policy texts in a detailed list, which is built in memory. */
export const policyTextPerListResponseLengthMax: number = 8 * 1024 * 1024;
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
