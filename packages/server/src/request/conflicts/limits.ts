/**
 * Maximum consecutive attempts of a request that fail although no competing write has committed, as during leader
 * changes.
 */
export const stalledAttemptsMax = 8;
/** Maximum keys of a reservation. A request reserves those on which it has most recently conflicted. */
export const keysPerReservationMax = 8;
/** Time for which a queue starts requests under one reservation. Other nodes' queues then go first. */
export const reservationUseMs = 200;
/** Interval at which a thread checks whether a reservation has ended. It is shorter than a commit. */
export const reservationPollIntervalMs = 4;
/** Maximum requests of a tenant that wait in one thread's queues. Most of a longer queue would time out. */
export const queuedRequestsPerTenantMax = 2_048;
/**
 * Length up to which a queue ignores its tenant's limit, so that one client's backlog does not refuse other clients.
 */
export const shortQueueLength = 64;
/**
 * Share of a request's remaining time that it may spend in a queue.
 * The rest lets its last attempt end with a known outcome.
 */
export const queueTimeRatio = 0.9;
/** Maximum revocations of a tenant that stay in one thread's queues without a client. No memory limit counts them. */
export const abandonedRequestsPerTenantMax = 64;
