/**
 * A token is looked up once in this many refresh intervals, so that a revoked one is replaced before its next renewal.
 */
export const refreshIntervalsPerTokenCheck = 5;
/** Maximum replaced leases and tokens that a workload remembers. Older ones expire by themselves. */
export const retiredCredentialsMax = 256;
/**
 * Time for which the agent collects requests for one batch. Workloads that were answered together then continue
 * together.
 */
export const batchDelayMs = 10;
/**
 * Maximum size of all files of a workload. A pod's author chooses its files, and a template can repeat a large secret.
 */
export const filesBytesMax: number = 4 * 1024 * 1024;
/** Size of the text after which one delivery renders no further file. It includes the files that were too large. */
export const renderedBytesMax: number = 2 * filesBytesMax;
/** Maximum size of all secrets of a workload, as JSON. */
export const secretsBytesMax: number = 4 * 1024 * 1024;
/**
 * Maximum delay between attempts to connect to a node. A thousand agents then offer it about 170 TLS handshakes a
 * second.
 */
export const connectBackoffMsMax = 8_000;
/** Maximum length of the list of field names in an error, which goes to the log and the status. */
export const fieldListLengthMax = 500;
/** Delay before files are written, so that changes that arrive together cause one reload. */
export const deliveryDelayMs = 20;
