/**
 * Maximum subscriptions per node: half of a listener's connections.
 * An event can concern all of them, so more would delay events.
 */
export const eventSubscriptionsPerNodeMax = 2_048;
/** Maximum subscriptions per token on one node. Clients that share a token and need more can connect to other nodes. */
export const subscriptionsPerTokenMax = 32;
/**
 * Maximum subscriptions per client. Tokens count as one client if they share an entity or, without an entity, an
 * ancestor token. Creating more tokens therefore does not bypass the limit.
 * The agents of a fleet often share one entity.
 */
export const subscriptionsPerClientMax = 1_024;
/** Maximum subscriptions of a top-level namespace and its descendants on one node, counted by the token's namespace. */
export const subscriptionsPerTenantMax = 512;
/** Subscriptions per node that only tokens of the root namespace may use. */
export const subscriptionsReservedForRoot = 256;
/**
 * Time that all subscribers together may work in one turn of the event loop, which they share with Raft and requests.
 */
export const subscriberWorkPerTurnMsMax = 2;
/** Maximum subscribers that work in one turn. Each may exceed its time by one authorization check and one event. */
export const subscribersPerTurnMax = 16;
/**
 * Maximum paths under which a subscriber is indexed, which bounds memory.
 * With more, every event of its namespace wakes it.
 */
export const indexedPathsPerSubscriberMax = 512;
/** Leading segments of a path that the index of subscribers compares, which bounds the lookups for an event. */
export const indexedPathSegmentsMax = 8;
/** Interval between authorization checks of an idle subscriber. */
export const subscriberAuthCheckIntervalMs = 1_000;
/** Time that an authorization check waits for a quorum before the subscriber is disconnected. */
export const subscriberAuthCheckTimeoutMs = 10_000;

/** Maximum length of an event type filter, which is matched against every event. */
export const eventTypeFilterLengthMax = 256;
export const eventPathFilterLengthMax = 1024;
/**
 * Number of failed revocation attempts after which a `lease/stuck` event is published. A single transient failure
 * should not raise an alert.
 */
export const stuckLeaseFailureThreshold = 3;

/** Maximum number of namespace patterns in a subscription. Each event of a descendant is matched against them. */
export const eventNamespacePatternsMax = 32;
