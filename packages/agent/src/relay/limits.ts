/** Fraction of an account's lifetime after which the relay obtains the next account. */
export const replacementLifetimeFraction = 0.5;
/** The cluster rounds a lifetime down by up to this much. A smaller difference between two ends means nothing. */
export const roundingMsMax = 2_000;
/** Interval between checks of whether an account was revoked or rotated. The database's refusal also causes one. */
export const accountCheckIntervalMsDefault = 60_000;
/** The same interval for an account that is kept without its lease. */
export const keptAccountCheckIntervalMs = 10_000;
/** Time for which such an account stays in use if its token is refused, and no new token can look up its lease. */
export const unverifiedAccountMsMax = 40_000;
/** Time for which an account whose lease has ended stays in use while the relay asks for another. */
export const replacementWaitMsMax = 10_000;
/** Minimum interval between the requests to the cluster that clients cause. */
export const requestedRunIntervalMsMin = 1_000;

/** Time limit for a client's authentication to the relay, and again for the relay's login to the database. */
export const loginTimeoutMs = 15_000;
/** Maximum size of a message before a login has completed. MySQL allows 64 KiB of connection attributes. */
export const loginMessageBytesMax: number = 80 * 1_024;

/** Time for which a MySQL greeting is offered to further clients, if its first client has not authenticated. */
export const greetingReuseMs = 3_000;
/** Time limit for a client's answer to a greeting. With the time above, it is below MySQL's `connect_timeout`. */
export const greetingResponseTimeoutMs = 5_000;
/** Maximum authentication packets from MySQL. A plugin switch and a full authentication take four. */
export const authenticationPacketsMax = 8;
