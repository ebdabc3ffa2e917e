/** Timeout of a query to a member of the same region. A vote takes one fsync. */
export const promotionQueryTimeoutMs = 3_000;

/** Interval at which a node asks whether its candidate is still active, and checks whether it was excluded. */
export const promotionPollIntervalMs = 250;

/** Maximum delay between an excluded node's requests to join again. Each request is audited. */
export const rejoinRetryDelayMsMax = 30_000;

/** Maximum time for which a restarted leader postpones scheduled jobs while it has not heard from a standby region. */
export const fencingWaitMsMax = 30_000;
