/** Time after which a request without a decision lapses. */
export const pendingMsMax: number = 86_400_000;
/** Maximum `max_ttl` of a rule. Longer access should be a standing membership, which a cluster file shows. */
export const ttlSecondsMax: number = 30 * 86_400;
/** Maximum groups in each list of a rule. */
export const groupsPerListMax = 32;
/** Maximum characters of a reason, which each event repeats. */
export const reasonLengthMax = 500;
/** Maximum pending and active requests of an entity. Each of its API requests checks the active ones. */
export const openPerEntityMax = 10;
/**
 * Maximum stored requests of an entity. A new one replaces the oldest that is finished, preferably one that gave no
 * access.
 */
export const storedPerEntityMax = 100;
/**
 * Approximate maximum of open requests in a top-level namespace, because the leader checks all.
 * Emergencies have twice the room.
 */
export const openPerTenantMax = 1_000;
/** Open requests up to which a full tenant's child, with its descendants, can still start emergencies. */
export const reservedPerChildMax = 100;
/** Maximum requests in one response. */
export const requestsPerPageMax = 1_000;
/** Maximum index entries that one transaction removes. */
export const keysPerBatchMax = 256;
/** The leader pauses this many times as long as a round took, so that each task takes about a tenth of its time. */
export const pauseFactor = 9;
/**
 * Maximum pause, except before the retry of a failed scan. A round may have been slow only because it waited for a
 * database or the log.
 */
export const pauseMsMax = 10_000;
