// Limits of one workload's API proxy. Its input is also paced like that of the workload's other socket.

/** Maximum connections of the workload, on its socket and port together. */
export const connectionsMax = 128;
/**
 * Maximum connections to the port whose user is not known yet. Any local user can open them, so they count separately.
 */
export const unverifiedConnectionsMax = 128;
/** Maximum requests whose body or response is in memory. Other requests wait. */
export const activeRequestsMax = 8;
/**
 * Maximum active requests of all workloads, besides one for each.
 * That one keeps slow clients from blocking other workloads.
 */
export const sharedRequestsMax = 16;
/** Maximum size of a request's body, as on a node. */
export const bodyBytesMax: number = 1.5 * 1024 * 1024;
/**
 * Maximum size of a response's body. With `activeRequestsMax`, it bounds the memory that a workload can make the agent
 * use.
 */
export const responseBytesMax: number = 4 * 1024 * 1024;
/** Maximum pieces in which a body arrives. Each takes memory, however small it is. */
export const bodyChunksMax: number = 16 * 1024;
/** Charge for a request, in bytes of input: fewer than 1,000 requests each second. */
export const requestChargeBytes = 1024;
/** Time limit for the cluster's response, including failover. */
export const requestDeadlineMs = 30_000;
/** Time after which a connection without traffic is closed. It exceeds Go's 90 seconds, so that clients close first. */
export const idleTimeoutMs = 120_000;
