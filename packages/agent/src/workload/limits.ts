/**
 * Default interval between reads of a trust bundle or a secret, and between checks of a lease or a directory.
 * It bounds the reaction to a taint.
 */
export const refreshIntervalMsDefault = 60_000;
/**
 * A token is looked up once in this many refresh intervals, so that a revoked one is replaced before its next renewal.
 */
export const refreshIntervalsPerTokenCheck = 5;
/** Characters of a token's digest that the status shows as its version. */
export const tokenVersionLength = 8;
/** Default time that a workload has to stop using replaced credentials, after its reload command has succeeded. */
export const revocationDelayMsDefault = 300_000;
/** Maximum replaced leases and tokens that a workload remembers. Older ones expire by themselves. */
export const retiredCredentialsMax = 256;
/** Delay before files are written, so that changes that arrive together cause one reload. */
export const deliveryDelayMs = 20;
/** Time that the first delivery waits for a file that has neither arrived nor failed. */
export const firstDeliveryWaitMsMax = 3_000;
/**
 * Time that a new workload is not ready while its reload command runs.
 * The command may itself wait for the service's start.
 */
export const firstReloadWaitMsMax = 10_000;
/** Time after which a reload command is killed. systemd allows a service 90 seconds to reload. */
export const reloadTimeoutMs = 100_000;
/** Time that a batch of SVID requests stays open. */
export const svidBatchDelayMs = 10;
/** The SPIFFE engine's maximum batch. */
export const svidBatchSizeMax = 100;
/**
 * Time for which the agent collects requests for one batch. Workloads that were answered together then continue
 * together.
 */
export const batchDelayMs = 10;
/**
 * Maximum requests in flight to one mount. They fit into one batch, and suffice for ten services with three secrets
 * each.
 */
export const requestsPerMountMax = 32;
/** The same limit for requests about leases. They wait for a database, and each that hangs can hold a connection. */
export const leaseRequestsPerMountMax = 4;
/** Time that a request waits for its turn before it fails and is retried. */
export const requestQueueWaitMsMax = 10_000;
/**
 * Maximum size of all files of a workload. A pod's author chooses its files, and a template can repeat a large secret.
 */
export const filesBytesMax: number = 4 * 1024 * 1024;
/** Size of the text after which one delivery renders no further file. It includes the files that were too large. */
export const renderedBytesMax: number = 2 * filesBytesMax;
/** Maximum size of all secrets of a workload, as JSON. */
export const secretsBytesMax: number = 4 * 1024 * 1024;
/** Maximum size of a mount's roots in PEM, which fits Mozilla's root store. A pod's author chooses the mount. */
export const bundleRootsLengthMax: number = 256 * 1024;
/** A step that is shorter than this is followed by no pause. Ordinary files take less. */
export const stepPauseMsMin = 10;
/** Maximum pause after a step. A step takes longer only if the process was not running. */
export const stepPauseMsMax = 250;
/**
 * Maximum RSA keys that are generated at once. Each occupies for seconds one of the four threads that also write files.
 */
export const rsaGenerationsMax = 1;
/**
 * Maximum delay between attempts to connect to a node. A thousand agents then offer it about 170 TLS handshakes a
 * second.
 */
export const connectBackoffMsMax = 8_000;
/** Maximum length of the list of field names in an error, which goes to the log and the status. */
export const fieldListLengthMax = 500;

/** Delay before the agent tries again to save the cluster's epoch. Each failure is logged. */
export const epochSaveRetryDelayMs = 30_000;
