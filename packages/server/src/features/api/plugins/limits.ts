/** Maximum plugin mounts in a cluster. Each has a process on the leader, of about 30 MB. */
export const pluginMountsMax = 100;
/** Maximum size of a lease's or login's plugin data, which is stored with the lease or token. */
export const issuedPayloadBytesMax: number = 256 * 1024;
/**
 * Maximum calls that a node has forwarded to the leader. Forwarded calls share `pendingAdminRequestsMax` with other
 * peer requests.
 */
export const forwardedCallsMax = 40;
/** Delay before a call is sent again after a node has declined it because it is not the leader. */
export const leaderRetryDelayMs = 50;
