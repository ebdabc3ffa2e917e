/** Default request deadline: longer than a leader election, but short enough not to stall the calling service. */
export const requestDeadlineMsDefault = 10_000;
/** Delay before retrying a request once every address has failed. Doubles each round, up to `requestBackoffMsMax`. */
export const requestBackoffMsInitial = 50;
export const requestBackoffMsMax = 1_000;
/** Maximum response size. Allows for CRLs of several megabytes. */
export const responseBytesMax: number = 64 * 1024 * 1024;
/** Maximum HTTP connections per node. */
export const socketsPerNodeMax = 256;
/** Maximum combined calls in flight per node, as without batches. An overloaded node sheds a longer queue. */
export const combinedCallsMax: number = socketsPerNodeMax;
/** Largest request that is combined with others. A larger one gains little, and would fill a batch. */
export const batchItemBytesMax: number = 16 * 1024;
/** Interval between pings on a WebSocket. A node that sends nothing from one ping to the next counts as stopped. */
export const eventPingIntervalMs = 3_000;
/** First delay after a failed connection, if `connectBackoffMsMax` is set. It doubles with each failure. */
export const connectBackoffMsInitial = 1_000;
/** Time limit for a proxy's tunnel and the TLS handshake in it. It equals Go's limit for a handshake. */
export const tunnelTimeoutMs = 10_000;
