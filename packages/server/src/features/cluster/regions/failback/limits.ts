/** Maximum number of log entries in one request. The node records up to one transaction for each of theirs. */
export const failbackEntriesPerRequestMax = 500;

/** A client ends a request after the entry that reaches this size. */
export const failbackBatchBytes: number = 256 * 1024;

/** Maximum size of a request. Fits a batch and an entry of the maximum size, in base64. */
export const failbackRequestBytesMax: number = 4 * 1024 * 1024;
