const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum size of a transaction: a 1 MiB KV value (OpenBao's limit), plus 50% for its metadata and related changes. */
export const transactionBytesMax: number = 1.5 * MiB;

/**
 * Maximum size of a Raft log entry before encryption. An entry of this size fits in one network frame and syncs to disk
 * in under 20 ms.
 */
export const entryPlaintextBytesMax: number = 2 * MiB;

/** Maximum size of a control entry that the leader proposes. That of a restore carries up to 3.75 MiB of blocks. */
export const controlEntryBytesMax: number = 3.875 * MiB;

/** Maximum transactions per entry. Their proposers limit the cost of applying them. */
export const transactionsPerEntryMax = 1024;

/** Maximum number of queued transactions. This is a few seconds of writes at the highest measured throughput. */
export const queuedProposalsMax = 16_384;

/** Maximum total size of queued transactions. It is small because they are held in memory as plaintext. */
export const queuedProposalBytesMax: number = 32 * MiB;

/** Maximum forwarded transactions awaiting the leader's response. Matches the leader's queue limit. */
export const pendingForwardedProposalsMax = 16_384;

/** Maximum number of reads waiting for a Raft read index. Set higher than the API's limit on concurrent requests. */
export const readsWaitingMax = 65_536;

/** Maximum in-flight ReadIndex rounds per node. More rounds would add heartbeats without reducing latency. */
export const readIndexRoundsInFlightMax = 4;

/** Maximum number of followers' read requests that a new leader queues until it commits its first entry. */
export const queuedFollowerReadsMax = 1024;

/** Maximum incoming messages per loop iteration. The excess is dropped, and Raft retransmits as needed. */
export const inboxMessagesMax = 65_536;

/**
 * Maximum messages per loop iteration from each learner that has not proven the cluster's keys, so that it cannot
 * displace other peers' messages. A sealed learner sends only acknowledgements and reports.
 */
export const unprovenLearnerMessagesMax = 256;

/**
 * Maximum batches of Raft output (`Ready`) processed per loop iteration, so that timers and sockets are not starved.
 */
export const raftReadyBatchesPerLoopMax = 16;

/**
 * Maximum size of one batched log write. Small enough that even a slow disk syncs it well within an election timeout.
 */
export const logWriteBytesMax: number = 8 * MiB;

/** Maximum size of one log read while the state catches up after unseal. Bounds memory use and event loop delay. */
export const logReplayReadBytesMax: number = 4 * MiB;

/** Number of applied entries that triggers a Raft log compaction. etcd and hashicorp/raft use similar values. */
export const logCompactionIntervalEntries = 10_000;

/** Number of bytes of applied entries that triggers a Raft log compaction. */
export const logCompactionIntervalBytes: number = 64 * MiB;

/**
 * Maximum number and size of the applied entries that a node retains for lagging followers. They bound the time that a
 * node needs to verify its log at startup. The disk budget usually sets a lower size.
 */
export const retainedLogEntriesMax = 250_000;
export const retainedLogBytesMax: number = 2048 * MiB;

/** Size of the applied entries that a node retains however little disk space it has. */
export const retainedLogBytesMin: number = 32 * MiB;

/** The log is also compacted when it exceeds its retained size by this fraction, so that a small limit is kept. */
export const retainedLogExcessRatioMax = 0.25;

/**
 * Number of election timeouts that a node waits before campaigning if it is sealed or its disk is unhealthy. The delay
 * lets a healthier node win the election.
 */
export const unhealthyNodeCampaignDelayFactor = 3;

/**
 * Maximum number of redundant heartbeats that the leader skips in a row. With default timings, a follower still
 * receives at least two heartbeats per election timeout.
 */
export const consecutiveSkippedHeartbeatsMax = 4;

/**
 * If the tick timer takes longer than this many ticks to fire, the node assumes that its process was paused. The node
 * then reads pending messages before running the next Raft tick.
 */
export const processPauseThresholdTicks = 4;

/**
 * Interval between the leader's polls of the voters' clocks. Synchronized clocks drift far less than 1 ms in this time.
 */
export const clockPollIntervalMs = 1_000;

/** Maximum round-trip time when polling a peer's clock. Slower responses are discarded as too imprecise. */
export const clockPollRoundTripMsMax = 2_000;

/**
 * Longest wait for the remaining voters' clocks if those of a quorum disagree.
 * Requests wait too, and a voter may be down.
 */
export const voterClockWaitMsMax = 1_000;

/** Age after which a voter's clock reading is excluded from the median. */
export const voterClockReadingTtlMs = 60_000;

/** Maximum offset of the leader's clock from the voters' median before it transfers leadership. */
export const leaderClockSkewMsMax = 60_000;

/**
 * A wall clock that moves further than this against the monotonic clock has stepped.
 * Certificates are backdated by more.
 */
export const clockStepMsMin = 10_000;

/**
 * Rate at which a wall clock may gain on the monotonic clock. It is 20 times the frequency tolerance of NTP (RFC 5905).
 */
export const clockDriftRateMax = 0.01;

/** Shortest time for which a node delays a step. It covers several polls of an NTP client, which would correct it. */
export const clockStepDelayMsMin: number = 5 * 60_000;

/** A forward step is delayed for this part of its size: a day for 14 minutes, and a year for almost four days. */
export const clockStepDelayRatio = 0.01;

/** Longest time for which the log time stands still to wait for the clocks. */
export const logTimePauseMsMax = 1_000;

/** Speed of the log time while it is ahead of the clocks. A lead of one minute ends after ten minutes. */
export const logTimeSlewRate = 0.9;

/**
 * Interval between checks of free disk space. Short enough to detect low space before the disk fills, even at 100 MB/s.
 */
export const freeSpaceCheckIntervalMs = 1_000;

/** Factor by which free space must exceed a threshold to clear the low-space or disk-full condition at once. */
export const freeSpaceHysteresisFactor = 1.1;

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

/** Age after which a status report is ignored, because its sender is down or partitioned. */
export const statusReportAgeMsMax = 5_000;

/** Interval between leadership transfer attempts by a leader with a full disk. A transfer takes a few round trips. */
export const leaderTransferRetryMs = 2_000;

/**
 * How long a leader's stalled disk may keep a quorum of its followers waiting before the leader transfers leadership,
 * as a number of election timeouts. A transfer makes the outcome of writes in flight unknown, so a brief stall is
 * cheaper.
 */
export const stallBeforeTransferElectionTimeouts = 1.5;

/** Fraction of a tick that each tick without a stall subtracts from the leader's accumulated stall time. */
export const stallDecayPerTick = 0.25;

/**
 * How long a node that took part in a leadership transfer starts none because of a stall, as a number of election
 * timeouts. This limits the rate of transfers if the nodes' disks are slow in turn.
 */
export const stallTransferBackoffElectionTimeouts = 60;

/**
 * Length of a stall after which a leader gives up leadership unconditionally, as a number of election timeouts. It is
 * well above the few seconds that an fsync can take on a busy shared disk.
 */
export const hungDiskElectionTimeouts = 10;

/**
 * Length of a stall after which a voter counts as unable to store, as a number of election timeouts. A silent voter
 * counts as unreachable after the same time.
 */
export const unresponsiveDiskElectionTimeouts = 2;

/** Maximum number of members that a refusal names, so that its text fits `leaderErrorMessageBytesMax`. */
export const membersPerRefusalMax = 3;

/** How long a disk is treated as unhealthy after a stall, as a number of election timeouts. */
export const diskStallCooldownElectionTimeouts = 5;

/**
 * Maximum number of administrative requests waiting for the leader's response. Both the sending node and the leader
 * enforce this limit.
 */
export const pendingAdminRequestsMax = 64;

/** Maximum number of log entries by which a learner may trail the leader and still be promoted to voter. */
export const learnerLagForPromotionMax = 1_000;

/** Interval between snapshot requests by a node with a corrupt state. */
export const snapshotRequestIntervalMs = 3_000;

/**
 * Number of recent state hashes kept for each peer. Keeping several lets two nodes find a common log index at which to
 * compare their states.
 */
export const stateDigestsKeptPerPeerMax = 16;

/**
 * How long a node waits for a peer to confirm that the node was removed from the cluster. Used when the leader's
 * response to the removal request is lost.
 */
export const nodeRemovalConfirmationTimeoutMs = 5_000;

/**
 * Interval between autopilot evaluations. Matches the status report interval (hashicorp/raft-autopilot: two seconds).
 */
export const autopilotIntervalMs = 1_000;

/**
 * Maximum time between two autopilot health checks. After a longer gap, autopilot assumes that the process was paused
 * and discards its health history. Must be shorter than the timeout for declaring a member dead.
 */
export const gapBetweenAutopilotChecksMsMax = 10_000;

/** How long autopilot waits for a promotion or removal to be approved and written to the audit log. */
export const autopilotApprovalTimeoutMs = 30_000;

/** Delay after a failed autopilot step, so that it is not retried on every evaluation. */
export const autopilotRetryMs = 10_000;

/**
 * Minimum interval between log lines about forged messages from one node. Such messages can arrive thousands of times
 * per second.
 */
export const forgedMessageLogIntervalMs = 10_000;

/**
 * Maximum amount by which the Raft term may grow after the node starts. Higher terms are rejected as forged. Real
 * elections would need decades to reach this limit.
 */
export const raftTermIncreaseMax: number = 2 ** 40;

/** Highest Raft term that a node accepts. Keeps forged terms well below `Number.MAX_SAFE_INTEGER`. */
export const raftTermMax: number = 2 ** 52;

/** Delay after a failed step of a region switch. An operator is waiting, and writes may be slower until it ends. */
export const regionSwitchRetryMs = 1_000;

/** Fraction by which a replication lag in seconds may be overstated, because old commit times are merged. */
export const commitTimelineErrorRatio: number = 1 / 16;

/** Number of commit times that are recorded between two merges. */
export const commitTimelineSamplesBetweenMerges = 256;
