/**
 * Maximum subscriptions per node: half of a listener's connections.
 * An event can concern all of them, so more would delay events.
 */
export const eventSubscriptionsPerNodeMax = 2_048;
/** Interval between authorization checks of an idle subscriber. */
export const subscriberAuthCheckIntervalMs = 1_000;

/** Maximum length of an event type filter, which is matched against every event. */
export const eventTypeFilterLengthMax = 256;
export const eventPathFilterLengthMax = 1024;
