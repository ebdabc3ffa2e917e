/** Fraction of an account's lifetime after which the relay obtains the next account. */
export const replacementLifetimeFraction = 0.5;
/** Fraction of a replaced account's lifetime, at its end, in which the relay closes its idle connections. */
export const drainLifetimeFraction = 0.05;
/**
 * Time for which an idle connection must have been silent before the relay closes it. A pool tests a connection and
 * then uses it at once, so a connection that has only just become idle is probably about to be used.
 */
export const drainSilenceMs = 1_000;
/** The cluster rounds a lifetime down by up to this much. A smaller difference between two ends means nothing. */
export const roundingMsMax = 2_000;
/** The increment with which a renewal finds a token's maximum lifetime. It is Vault's default maximum, 32 days. */
export const tokenLifetimeSecondsMax: number = 32 * 86_400;
/** Interval between checks of whether an account was revoked or rotated. The database's refusal also causes one. */
export const accountCheckIntervalMsDefault = 60_000;
/** Minimum interval between the requests to the cluster that clients cause. */
export const requestedRunIntervalMsMin = 1_000;
/** Time after an account's creation for which a refused login is repeated, because a replica may still lack it. */
export const replicationLagMsMax = 3_000;
/** Delay before such a login is repeated. */
export const loginRetryDelayMs = 250;

/** Random bytes in a relay's own password. */
export const generatedPasswordBytes = 16;
/** Time limit for a client's authentication to the relay, and again for the relay's login to the database. */
export const loginTimeoutMs = 15_000;
/** Maximum clients that have not yet sent the password. A further one closes the oldest. */
export const unauthenticatedClientsMax = 1_024;
/** Maximum size of a message before a login has completed. MySQL allows 64 KiB of connection attributes. */
export const loginMessageBytesMax: number = 80 * 1_024;
/** Idle time before TCP probes the database. A client's own probes reach only the relay. */
export const keepAliveDelayMs = 60_000;
/** Maximum messages from PostgreSQL during a login. A server sends about twenty. */
export const loginMessagesMax = 256;

/** Maximum connections to MySQL that are open for unauthenticated clients. A server allows 151 in total by default. */
export const greetedConnectionsMax = 32;
/** Time for which a MySQL greeting is offered to further clients, if its first client has not authenticated. */
export const greetingReuseMs = 3_000;
/** Time limit for a client's answer to a greeting. With the time above, it is below MySQL's `connect_timeout`. */
export const greetingResponseTimeoutMs = 5_000;
/** Maximum authentication packets from MySQL. A plugin switch and a full authentication take four. */
export const authenticationPacketsMax = 8;
