/** Default request deadline: longer than a leader election, but short enough not to stall the calling service. */
export const deadlineMsDefault = 10_000;
/** Default attempt limit per request: about five attempts per node in a three-node cluster, to ride out an election. */
export const attemptsMaxDefault = 16;
/** Delay before retrying a request once every address has failed. Doubles each round, up to `requestBackoffMsMax`. */
export const backoffMsInitial = 50;
export const backoffMsMax = 1_000;
/** How long to wait for a connection before the next address is tried. */
export const connectMsMax = 2_000;
/** Minimum timeout per attempt, if the deadline allows. A write needs time for a quorum to fsync. */
export const attemptMsMin = 1_000;
/** Maximum response size. Allows for CRLs of several megabytes. */
export const replyBytesMax: number = 64 * 1024 * 1024;
/** Maximum HTTP connections per node. */
export const socketsMax = 256;
/** Fraction of the TTL after which a token or lease is renewed. The remainder leaves time for retries. */
export const renewAfterTtlFraction: number = 2 / 3;
/** Maximum delay before a renewal. Node.js timers longer than about 24 days overflow and fire immediately. */
export const renewAfterMsMax: number = 24 * 3_600_000;
/** Initial delay before retrying a failed renewal or credential read. Doubles after each failure. */
export const retryDelayMsInitial = 1_000;
export const retryDelayMsMax = 60_000;
/** Maximum size of one event. Events contain only metadata. */
export const eventBytesMax: number = 1024 * 1024;
/** Idle timeout for an event stream: three of the node's 30-second ping intervals. */
export const eventStreamIdleMsMax = 90_000;
