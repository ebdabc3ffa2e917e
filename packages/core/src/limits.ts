const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum size of a transaction: a 1 MiB KV value (OpenBao's limit), plus 50% for its metadata and related changes. */
export const transactionBytesMax: number = 1.5 * MiB;

/** Maximum number of queued transactions. This is a few seconds of writes at the highest measured throughput. */
export const queuedProposalsMax = 16_384;

/** Maximum size of one log read while the state catches up after unseal. Bounds memory use and event loop delay. */
export const logReplayReadBytesMax: number = 4 * MiB;

/**
 * A wall clock that moves further than this against the monotonic clock has stepped.
 * Certificates are backdated by more.
 */
export const clockStepMsMin = 10_000;

/**
 * Interval between checks of free disk space. Short enough to detect low space before the disk fills, even at 100 MB/s.
 */
export const freeSpaceCheckIntervalMs = 1_000;

/**
 * Consecutive checks above a threshold that clear its condition without that margin, which deletions may never reach.
 */
export const freeSpaceRecoveryChecks = 30;

/**
 * Sets the level at which free disk space is critically low, as a fraction of the disk-full threshold (`stopBytes`).
 * Below this level, the node stores only essential data such as votes. The remaining space is reserved for LevelDB's
 * compactions.
 */
export const criticalFreeSpaceRatio = 0.25;

/** Interval between a node's status reports to its peers. */
export const statusReportIntervalMs = 1_000;

/** Interval between leadership transfer attempts by a leader with a full disk. A transfer takes a few round trips. */
export const leaderTransferRetryMs = 2_000;

/** Maximum number of members that a refusal names, so that its text fits `leaderErrorMessageBytesMax`. */
export const membersPerRefusalMax = 3;

/**
 * Maximum number of administrative requests waiting for the leader's response. Both the sending node and the leader
 * enforce this limit.
 */
export const pendingAdminRequestsMax = 64;

/**
 * Maximum time between two autopilot health checks. After a longer gap, autopilot assumes that the process was paused
 * and discards its health history. Must be shorter than the timeout for declaring a member dead.
 */
export const gapBetweenAutopilotChecksMsMax = 10_000;

/**
 * Maximum amount by which the Raft term may grow after the node starts. Higher terms are rejected as forged. Real
 * elections would need decades to reach this limit.
 */
export const raftTermIncreaseMax: number = 2 ** 40;

/** Highest Raft term that a node accepts. Keeps forged terms well below `Number.MAX_SAFE_INTEGER`. */
export const raftTermMax: number = 2 ** 52;
