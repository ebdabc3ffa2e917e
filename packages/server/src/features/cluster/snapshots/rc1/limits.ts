/** Suspended services and edited objects that the refusal of a snapshot of 0.1.0-rc.1 names, so that the error stays small. */
export const namedProblemsMax = 100;

/** Keys of 0.1.0-rc.1 that one transaction deletes, so that applying it does not delay requests. */
export const obsoleteKeysPerBatchMax = 500;
