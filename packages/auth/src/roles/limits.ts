/** Maximum length of a role name, which appears in state keys, audit records and token metadata. */
export const roleNameLengthMax = 128;
/**
 * A login records up to this many groups or teams, so that a policy can move to one that gets its first mapping. Of a
 * longer list, it records only those with a mapping, because each request depends on the mapping of each.
 */
export const recordedGroupsMax = 32;
/**
 * Argon2id parameters from the OWASP Password Storage Cheat Sheet: 19 MiB, two passes, one lane. A hash takes about 100
 * ms.
 */
export const argon2MemoryKiB = 19_456;
export const argon2Passes = 2;
export const passwordSaltBytes = 16;
export const passwordHashBytes = 32;
