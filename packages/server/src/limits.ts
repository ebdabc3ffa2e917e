/** Lifetime of a reservation, and so the longest time for which a failed node delays a write. Apply depends on it. */
export const reservationLifetimeMs = 5_000;
/** Default request deadline. Longer than two elections and shorter than the 60 s timeout of Vault clients. */
export const requestDeadlineMs = 30_000;

/** Longest deadline that a caller may ask for; Vault's default_max_request_duration. */
export const requestDeadlineMsMax = 90_000;
/**
 * If a request takes longer than this, the credentials that it issued are validated again before the response is sent.
 * They may have expired or been revoked in the meantime.
 */
export const recheckIssuedCredentialsAfterMs = 1_000;
/** Maximum in-flight requests per node. Requests in a longer backlog would time out before being served. */
export const requestsInFlightMax = 20_000;

/** Maximum number of tasks, such as RSA key generation, that may wait for a worker thread. */
export const workerTaskQueueMax = 512;
/**
 * Maximum queued worker tasks of unauthenticated clients. At 100 ms per password check, a full queue drains in less
 * than half of the request timeout.
 */
export const unauthenticatedWorkerTaskQueueMax = 256;
/**
 * Maximum queued slow tasks, such as SLH-DSA signatures. At half a second each, one worker drains a full queue in about
 * the request timeout.
 */
export const slowWorkerTaskQueueMax = 64;
/**
 * Maximum concurrent scheduled jobs of a top-level namespace and its descendants that call external systems.
 * It is twice the limit per system, so that one hung database does not stop the tenant's other jobs.
 */
export const externalJobsPerTenantMax = 32;
/** Maximum concurrent scheduled jobs per external system, such as one database connection. */
export const jobsPerExternalSystemMax = 16;
/**
 * Maximum number of leases revoked in one transaction, for leases that involve no external system. Small batches avoid
 * stalling requests.
 */
export const leasesPerExpiryBatchMax = 128;
/** Deadline for one scheduled job. A job that times out is retried later. */
export const jobDeadlineMs = 60_000;
/** Maximum characters stored of a failed job's error message. */
export const jobErrorLengthMax = 500;
/** Maximum names in a list of leases, which is a few megabytes. Without `limit`, a longer list is refused. */
export const listedLeasesMax = 100_000;
/** Maximum leases read or revoked in one batch. */
export const leasesPerListOrRevokeBatchMax = 1_000;
/** Maximum storage keys deleted per cleanup transaction. Small batches avoid stalling requests. */
export const keysPerExpirySweepMax = 512;
/** Size above which a background job divides a batch. It is a sixth of the largest transaction. */
export const backgroundBatchBytesMax: number = 256 * 1024;

/** Maximum number of mounts that one cleanup transaction closes or removes. Each rewrites the mount table. */
export const mountsClosedPerSweepMax = 16;

/** Maximum mounts and records that one request for `sys/overdue-rotations` or `sys/unsafe-settings` examines. */
export const scannedRecordsPerPageMax = 2_000;
/**
 * Delay before a disabled mount is permanently removed. It gives in-flight calls to external systems time to finish and
 * clean up.
 */
export const disabledMountPurgeDelayMs: number = requestDeadlineMsMax + requestDeadlineMs;
/**
 * Interval between the leader's cleanups of expired records. An expired token is rejected even before it is cleaned up.
 */
export const expirySweepIntervalMs = 1_000;
/** Deadline for one round of cleaning up expired records. Exceeding it indicates a lost quorum. */
export const expirySweepTimeoutMs = 10_000;
/**
 * Maximum time an unmount request waits for lease revocation. Shorter than the request deadline and client timeouts.
 */
export const unmountWaitMs = 20_000;
/** Timeout for one round of auto-unseal attempts, including retries. */
export const unsealTimeoutMs = 25_000;

/** Time that a member gives its region's seals when an operator checks them. */
export const regionSealCheckTimeoutMs = 4_000;

/** Time for which a member reuses the result of that check. */
export const regionSealCheckCacheMs = 10_000;
/**
 * Timeout for auto-unseal providers to encrypt a new root key. Must be shorter than a follower's timeout for a
 * forwarded request.
 */
export const rootKeyWrapTimeoutMs = 8_000;
/** Interval at which the leader checks whether the keyring needs rotating. Vault checks every five minutes. */
export const keyRotationCheckIntervalMs = 10_000;

/**
 * Maximum shutdown time before a forced exit. Long enough to transfer leadership, drain requests and stop background
 * work.
 */
export const shutdownTimeoutMs = 10_000;
/** Maximum queued member queries of one topic, such as audit searches. Sized for interactive use in the console. */
export const queuedQueriesMax = 8;
/**
 * Maximum concurrent audit searches outside the root namespace. The rest of `queuedQueriesMax` is left for operators.
 */
export const tenantAuditSearchesMax = 4;
/** Timeout for a search of audit files. Shorter than the request deadline. */
export const auditSearchTimeoutMs = 20_000;
/**
 * Timeout for another node's response to an audit search. It exceeds `auditSearchTimeoutMs`, so that the other node can
 * report its own timeout.
 */
export const memberAuditSearchTimeoutMs = 22_000;
/** Timeout for another node's diagnostic data. It is shorter than the 10 s that `lockstep debug` waits. */
export const memberDiagnosticsTimeoutMs = 5_000;
/** Maximum number of services whose denials a node keeps. With the next two limits, they take at most about 25 MB. */
export const deniedServicesKeptMax = 1_000;
/** Maximum number of distinct denials that a node keeps for a service's tokens, and again for its logins. */
export const serviceDenialsKeptMax = 15;
export const serviceDenialTextLengthMax = 256;
/**
 * An audit volume is low on space if its free space is below both this fraction of its size and
 * `auditLowSpaceThresholdBytesMax`.
 */
export const auditLowSpaceThresholdRatio = 0.2;
/**
 * An audit volume with this much free space is never reported as low. It fits eight audit files of the default size.
 */
export const auditLowSpaceThresholdBytesMax: number = 2 * 1024 ** 3;

/** Maximum size of a decoded path. Paths become storage keys, which RocksDB compares in full. */
export const requestPathBytesMax: number = 4 * 1024;

/** Maximum number of path segments, which bounds the cost of policy matching. */
export const requestPathSegmentsMax = 64;

/** Interval at which a node checks its audit devices, and probes its pipeline if a request has failed. */
export const healthProbeIntervalMs = 500;
/**
 * Interval at which the leader rewrites the Kubernetes ConfigMap that publishes the CA certificate. The ConfigMap is
 * out of date for at most this long.
 */
export const caConfigMapWriteIntervalMs = 30_000;
/**
 * Timeout for writing the CA certificate to its Kubernetes ConfigMap.
 * Shorter than `caConfigMapWriteIntervalMs`, so that writes do not overlap.
 */
export const caConfigMapWriteTimeoutMs = 10_000;

/** Smallest error for which the cluster time is set back. A smaller one ends by itself within two minutes. */
export const timeRewindMsMin = 10_000;

/**
 * Most workers by default. The main thread does about a quarter of a write's work, so more would mostly wait for it.
 */
export const defaultWorkersMax = 4;

/** Units of `LogEntryWriteBuffer.work` that a slow core applies in a millisecond. */
export const applyWorkPerMs = 200;
/** Work after which apply yields to the event loop. It equals the handlers' share of a turn. */
export const applyStepWorkMax: number = 20 * applyWorkPerMs;
/** Work of a node's unapplied proposals at which further ones wait. It admits about 200 ordinary transactions. */
export const proposedWorkMax: number = 50 * applyWorkPerMs;

/** Time limit for all test logins after a restore. A system that has not answered by then counts as unreachable. */
export const passwordTestsTimeoutMs = 5_000;
