/** Maximum length of the name of an organization, team or user. */
export const nameLengthMax = 256;
/** Maximum length of a GitHub token. GitHub documents 255 characters; the rest allows for compatible servers. */
export const githubTokenLengthMax = 2048;
/** Maximum length of a URL, or of the policy names of one mapping. */
export const valueLengthMax = 8192;
/** GitHub's largest page size. */
export const itemsPerPage = 100;
/**
 * Maximum pages of a user's organizations or teams. Above this the login fails, since truncation would drop arbitrary
 * teams.
 */
export const pagesMax = 30;
/** Maximum size of one response. Each team on a page repeats its organization, in about 3 KiB. */
export const responseBytesMax: number = 1024 * 1024;
/** Time limit for all requests of one login, which leaves the queue its share of the request's 30 seconds. */
export const apiTimeoutMs = 15_000;
/** Maximum concurrent and queued logins per mount and node. GitHub refuses more than 100 concurrent requests. */
export const loginLimits = { inFlightMax: 32, queuedMax: 256, queueTimeoutMs: 10_000 } as const;
