/** Maximum fingerprints that a node stores, or accepts in one response. The oldest one is dropped first. */
export const fingerprintsMax = 64;

/**
 * Maximum fingerprints of peers that one process stores. Each costs an fsync, and its sender need not have the
 * cluster's keys.
 */
export const announcementsMax = 32;

/** Maximum size of a peer's request or response. */
export const messageBytesMax = 2_048;

/** Time after its start for which a node waits for members that have not connected yet. */
export const peerConnectWaitMs = 3_000;

/** A node logs in without its turn after this time, so that a faulty peer cannot keep it sealed. */
export const turnWaitMsMax = 10_000;

export const turnPollIntervalMs = 50;
export const peerQueryTimeoutMs = 1_000;
