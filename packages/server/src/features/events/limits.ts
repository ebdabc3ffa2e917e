/** Subscriptions of one node. Each looks at every event: more would take its time from requests. */
export const subscriptionsMax = 256;
/** Of one token: a fleet that shares one has more nodes to ask. */
export const subscriptionsPerTokenMax = 32;
/** Of one entity, or of one token tree without an entity. New tokens are cheap, and one client must not fill a node. */
export const subscriptionsPerClientMax = 128;
/** How often it is looked whether a subscriber still may listen, where nothing happens. */
export const subscriberCheckMs = 1_000;
/** That look needs a quorum. Without one for so long, a subscriber is told to go elsewhere. */
export const subscriberConfirmMs = 10_000;

/** Filters are matched against every event. */
export const typesLengthMax = 256;
export const pathLengthMax = 1024;
/** Failed revocations before a lease is reported. One dropped connection should not alert anyone. */
export const stuckAfterAttempts = 3;
