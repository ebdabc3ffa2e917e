const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

export const nameLengthMax = 64;
/** Let's Encrypt allows no more. */
export const namesPerCertificateMax = 100;
export const domainsPerRoleMax = 200;
export const propagationDelaySecondsMax = 3_600;

/** The CA's responses are not trusted, because a tenant chooses the directory. */
export const urlLengthMax = 512;
export const responseBytesMax: number = 64 * 1024;
export const chainLengthMax = 6;
export const errorLengthMax = 500;
/** Attempts of one request while the CA rejects its nonce. */
export const nonceAttemptsMax = 8;
export const authorizationsPerStepMax = 5;

/** The delay before a step that has failed or waited is repeated. It doubles. Such a step creates no order. */
export const stepRetryMsInitial = 1_000;
export const stepRetryMsMax: number = 5 * minuteMs;
/**
 * The time between the starts of two orders for the same names. It quadruples with each failure, which keeps the first
 * hour within the five failed validations that Let's Encrypt allows.
 */
export const orderBackoffMsInitial = 15_000;
export const orderBackoffMsMax: number = 6 * hourMs;
/** Replaces `orderBackoffMsMax` after a request to `renew` or `rotate`. */
export const requestedBackoffMsMax: number = minuteMs;
/** The period of `duplicate_limit`, the longest Retry-After that is obeyed, and the retention of an order history. */
export const historyPeriodMs: number = 7 * dayMs;

/** Bounds of the interval between requests for renewal information (RFC 9773, section 4.3.2). */
export const windowCheckMsMin: number = minuteMs;
export const windowCheckMsMax: number = dayMs;
export const windowCheckMsDefault: number = 6 * hourMs;
