/** Bytes of one policy's text: a few hundred rules, and small enough to parse in about a millisecond. */
export const policyBytesMax: number = 64 * 1024;
/** Blocks and lists within each other. A policy needs three; deeper text is an attempt on the parser's stack. */
export const nestingMax = 16;
/** Segments that all paths with a `+` in one policy have together: at the worst each is looked at for each request, some 5 ms in all. */
export const wildcardSegmentsMax = 8192;
/** Characters of a rule's path: as long as the longest request path that the doors let in. */
export const rulePathLengthMax = 4096;
/** Policies of one namespace: each is at most 64 KiB of state, and a list of their names must fit one reply. */
export const policiesMax = 10_000;
/** Keys that one range read returns while a list is made: bounds the memory of a step, not of the list. */
export const listPageKeys = 1000;
/** Characters of the caller's own text that an error repeats: enough to find the place, too few to flood a log. */
export const quotedLengthMax = 40;
/** Characters of all policy texts in one detailed list: bounds the reply, which is built in memory. */
export const detailedLengthMax: number = 8 * 1024 * 1024;
/** Combined size of one token's policies, in bytes. They are compiled without yielding, which takes up to about 100 ms. */
export const aclSizeMax: number = 1024 * 1024;
/** Bytes added to that size by each rule or constraint list, each segment of a path with a `+`, and each listed value. */
export const ruleSize = 32;
export const wildcardSegmentSize = 8;
export const listedValueSize = 8;
/** The size of a policy that does not exist, in addition to its name. Every request looks it up. */
export const missingPolicySize = 128;
