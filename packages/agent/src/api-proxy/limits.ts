// Limits of one workload's API proxy. Its input is also paced like that of the workload's other socket.

/** Maximum requests whose body or response is in memory. Other requests wait. */
export const activeRequestsMax = 8;
/**
 * Maximum size of a response's body. With `activeRequestsMax`, it bounds the memory that a workload can make the agent
 * use.
 */
export const responseBytesMax: number = 4 * 1024 * 1024;
