const MiB = 1024 * 1024;

/** Maximum plugin mounts in a cluster. Each has a process on the leader, of about 30 MB. */
export const pluginMountsMax = 100;
/** Maximum plugin mounts in a top-level namespace and its descendants. */
export const pluginMountsPerTenantMax = 30;
/** Number of the cluster's plugin mounts that tenants must leave to the root namespace. */
export const pluginMountsReservedForRoot = 10;
/** Requests in flight at which an instance refuses those without a token, so that they cannot keep out all others. */
export const publicRequestsInFlightMax = 48;
/** Requests in flight at which an instance serves only revocations. A backend accepts 64 calls. */
export const clientRequestsInFlightMax = 60;
/** Maximum size of one mount's entries. The root namespace has no storage quota, so this bounds a plugin's flood. */
export const storedBytesPerMountMax: number = 256 * MiB;
/**
 * Rate at which one instance may write, so that it cannot crowd other writes out of the log. It may burst for a second.
 */
export const writtenBytesPerSecondMax: number = 4 * MiB;
/** Size that a write counts for at least, which limits an instance to 1,024 writes a second. */
export const chargedBytesPerWriteMin = 4_096;
/** Number of keys per range read of a list. Other requests run between reads. */
export const keysPerListRead = 1_000;
/** Maximum WAL deletions that one instance holds back. Further deletions fail. */
export const heldDeletionsMax = 1_000;
/**
 * Time for which a finished request waits for others that may have made a WAL deletion.
 * A deletion is a request's last step.
 */
export const deletionHoldMs = 5_000;
/** Maximum size of a lease's or login's plugin data, which is stored with the lease or token. */
export const issuedPayloadBytesMax: number = 256 * 1024;
/** Maximum length of the alias name under which failed logins are counted. */
export const lockoutNameLengthMax = 512;
/** Maximum total length of a plugin's special paths. Every request to the mount is compared with them. */
export const specialPathsLengthMax = 8_192;
/** Interval between `rollback` requests, as in Vault. */
export const rollbackIntervalMs = 60_000;
/** Time for the requests in flight to finish before an upgrade stops their instance. New requests wait meanwhile. */
export const upgradeDrainMs = 15_000;
/**
 * Time for the requests in flight to finish before any other stop.
 * Their writes fail once a successor has claimed the mount.
 */
export const deposedDrainMs = 3_000;
/** Time after which an instance that was started only for revocations is stopped. */
export const idleRevocationInstanceMs = 5_000;
/** Revocations that an instance remembers. Each is needed only until the deletion of its lease is recorded. */
export const rememberedRevocationsMax = 2_000;
/**
 * Maximum instances that the leader starts at once on its own, and maximum trial starts. A start hashes a large file.
 */
export const concurrentStartsMax = 4;
/** Maximum trial starts of one tenant. */
export const concurrentTrialsPerTenantMax = 2;
/**
 * Maximum calls that a node has forwarded to the leader. Forwarded calls share `pendingAdminRequestsMax` with other
 * peer requests.
 */
export const forwardedCallsMax = 40;
/**
 * Maximum forwarded calls for one mount, so that a plugin that hangs leaves room for others.
 * Its public paths count separately.
 */
export const forwardedCallsPerMountMax = 10;
/** Delay before a call is sent again after a node has declined it because it is not the leader. */
export const leaderRetryDelayMs = 50;
/** Time for which a call waits for a leader. */
export const leaderWaitMs = 10_000;
/** Time for a node to hash the binaries of all mounted plugins. */
export const binaryCheckTimeoutMs = 20_000;
/** Registrations without a type that a node runs and queues. Each starts the plugin's binary. */
export const typeDetectionLimits = { inFlightMax: 1, queuedMax: 16 } as const;
