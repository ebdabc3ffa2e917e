/** Maximum length of a role's name. It also names the inline policy of the role's users, which IAM limits alike. */
export const nameLengthMax = 128;
/** Maximum number of names in a list response without `limit`. */
export const listedMax = 10_000;
/** Maximum length of a policy document, including white space, as in IAM's API. */
export const policyDocumentLengthMax = 131_072;
/** Maximum policies, groups or tags of a role. A policy or group takes one call to IAM, which allows 20 and 10. */
export const attachmentsMax = 50;
/** Maximum length of an ARN, as in IAM. */
export const arnLengthMax = 2_048;
/** Maximum length of a username template. */
export const usernameTemplateLengthMax = 1_024;
/** Maximum length of a user's name, a session's name and a source identity, as in IAM. */
export const usernameLengthMax = 64;
/** Lifetimes of a session that STS accepts, and its default. */
export const sessionSeconds = { min: 900, default: 3_600, max: 43_200 } as const;
/** Longest lifetime and name of a federation token, as in STS. */
export const federationToken = { secondsMax: 129_600, nameLengthMax: 32 } as const;
/** Shortest period of a static role, as in Vault. */
export const rotationPeriodSecondsMin = 60;
/** The number of access keys that IAM allows for one user. */
export const keysPerUserMax = 2;
/** Time after which a request can no longer take effect, because AWS refuses older signatures. */
export const signatureLifetimeMs: number = 15 * 60_000;
/** Delay before the leader resumes an unfinished rotation. It exceeds the longest step. */
export const rotationRetryDelayMs = 30_000;
/** How often a new key is tried, and at which interval. IAM takes about ten seconds to accept one. */
export const keyVerification = { attemptsMax: 20, intervalMs: 1_000 } as const;
/** Interval between scans for users that the mount created, but that have no lease. */
export const orphanScanIntervalMs: number = 10 * 60_000;
/** Maximum users that one scan deletes. Each takes about ten calls, and the next scan continues. */
export const orphansPerScanMax = 100;
/**
 * Page size and maximum pages of the list of users. An account has at most 5,000 users, and IAM may return short pages.
 */
export const userList = { pageSize: 200, pagesMax: 100 } as const;
