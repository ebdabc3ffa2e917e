/** Longest wait for the standby before a revocation succeeds with a warning. It allows for many round trips. */
export const revocationStandbyWaitMs = 2_000;

/** Longest wait for the standby before or after a key is stored. The request then fails, so it waits longer. */
export const keyStandbyWaitMs = 5_000;

/** Time that a revocation's wait leaves before the request's deadline, for the audit line and the response. */
export const standbyWaitDeadlineMarginMs = 250;

/** Pause between two queries of the leader's replication progress. All waiting requests of a node share each query. */
export const standbyPollIntervalMs = 10;

/** Time without contact with the leader after which no request waits for a member that also sends no status reports. */
export const standbySilentMsMax = 2_000;
