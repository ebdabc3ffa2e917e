const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum size of a transaction: a 1 MiB KV value (OpenBao's limit), plus 50% for its metadata and related changes. */
export const transactionBytesMax: number = 1.5 * MiB;

/** Maximum plaintext size of an entry. The encrypted entry fits a peer frame, and its fsync takes under 20 ms. */
export const entryPlaintextBytesMax: number = 2 * MiB;

/** Maximum transactions per entry. Keeps apply under about 10 ms, so that heartbeats are not delayed. */
export const transactionsPerEntryMax = 1024;

/** Maximum number of queued transactions. This is a few seconds of writes at the highest measured throughput. */
export const proposalsWaitingMax = 16_384;

/** Maximum total size of queued transactions. It is small because they are held in memory as plaintext. */
export const proposalBytesWaitingMax: number = 32 * MiB;

/** Maximum forwarded transactions awaiting the leader's response. Matches the leader's queue limit. */
export const proposalsForwardedMax = 16_384;

/** Maximum callers waiting for a read index. Exceeds the number of requests that the listeners admit. */
export const readsWaitingMax = 65_536;

/** Maximum in-flight ReadIndex rounds per node. More rounds would add heartbeats without reducing latency. */
export const readIndexRoundsInFlightMax = 4;

/** Maximum number of followers' read requests that a new leader queues until it commits its first entry. */
export const peerReadsWaitingMax = 1024;

/** Maximum incoming messages per loop iteration. The excess is dropped, and Raft retransmits as needed. */
export const inboxMessagesMax = 65_536;

/** Maximum `Ready` batches per loop iteration, so that timers and sockets are not starved. */
export const readyBatchesPerIterationMax = 16;

/** Maximum size of one merged log write. Its fsync stays well below an election timeout on a slow disk. */
export const logWriteBytesMax: number = 8 * MiB;

/** Maximum size of one log read while the state catches up after unseal. Bounds memory use and event loop delay. */
export const logReplayReadBytesMax: number = 4 * MiB;

/** Applied entries between two compactions (etcd: 10,000 to 100,000; hashicorp/raft: 8,192). */
export const logCompactionIntervalEntries = 10_000;

/**
 * Bytes of entries applied between two log compactions. The log stays near this size, plus the entries retained for
 * slow followers.
 */
export const logCompactionIntervalBytes: number = 64 * MiB;

/** Entries retained after compaction, so that a briefly disconnected follower needs no snapshot (etcd: 5,000). */
export const logEntriesRetainedAfterCompaction = 5_000;

/** Maximum size of the entries retained after compaction. */
export const logBytesRetainedAfterCompaction: number = 32 * MiB;

/** Entries between samples of the cumulative log size. A 10,000-entry log needs fewer than 200 samples. */
export const logSizeSampleIntervalEntries = 64;

/**
 * Election timeouts that a sealed voter, or one with an unhealthy disk, waits before campaigning, so that better
 * candidates win first.
 */
export const electionTimeoutsBeforeCampaign = 3;

/**
 * Maximum consecutive suppressed heartbeats. With default timings, a peer still receives two per minimum election
 * timeout.
 */
export const suppressedHeartbeatsMax = 4;

/** Timer delay, in ticks, that indicates a process pause. The node then reads its sockets before it ticks. */
export const timerDelayTicksMax = 4;

/**
 * Maximum offers of one snapshot to a follower. A new snapshot is then taken, in case the file is missing or corrupt.
 */
export const snapshotSendAttemptsMax = 6;

/**
 * Interval between the leader's polls of the voters' clocks. Synchronized clocks drift far less than 1 ms in this time.
 */
export const clockPollIntervalMs = 1_000;

/** Maximum round-trip time of a clock reading. Its error is up to half the round trip. */
export const clockRoundTripMsMax = 2_000;

/** Age after which a voter's clock reading is excluded from the median. */
export const clockReadingTtlMs = 60_000;

/** Maximum offset of the leader's clock from the voters' median before it transfers leadership. */
export const leaderClockSkewMsMax = 60_000;

/**
 * Interval between checks of free disk space. Even at 100 MB/s, the data written between two checks is less than half
 * the lowest free-space threshold.
 */
export const freeSpaceCheckIntervalMs = 1_000;

/** Factor by which free space must exceed a threshold before the low-space or disk-full condition is cleared. */
export const freeSpaceHysteresisFactor = 1.1;

/**
 * Fraction of the disk-full threshold (`stopBytes`) below which only essential writes, such as votes, are stored. The
 * remaining space is reserved for LevelDB's compactions.
 */
export const diskExhaustedRatio = 0.25;

/** Interval between a node's status reports to its peers. */
export const statusReportIntervalMs = 1_000;

/** Age after which a status report is ignored, because its sender is down or partitioned. */
export const statusReportAgeMsMax = 5_000;

/** Interval between leadership transfer attempts by a leader with a full disk. A transfer takes a few round trips. */
export const leaderTransferRetryMs = 2_000;

/** Election timeouts without a disk stall before a node campaigns normally again. */
export const electionTimeoutsAfterDiskStall = 5;

/** Maximum pending administrative requests, on the sender and on the leader. Operators send only a few at a time. */
export const pendingLeaderRequestsMax = 64;

/** Maximum lag of a learner at promotion: one or two seconds of catch-up (hashicorp/raft-autopilot: 250 to 1,000). */
export const promotionLagEntriesMax = 1_000;

/** Interval between snapshot requests by a node with a corrupt state. Taking a snapshot needs several seconds. */
export const snapshotRequestIntervalMs = 3_000;

/**
 * Number of recent state digests retained per peer. They span several seconds, so that two nodes can compare digests at
 * the same log index.
 */
export const stateDigestsPerPeerMax = 16;

/**
 * Maximum wait for a peer to confirm this node's removal after the leader's response is lost. Streams reconnect every
 * two seconds.
 */
export const removalConfirmationTimeoutMs = 5_000;

/**
 * Interval between autopilot evaluations. Matches the status report interval (hashicorp/raft-autopilot: two seconds).
 */
export const autopilotIntervalMs = 1_000;

/**
 * Maximum gap between autopilot evaluations. A longer gap indicates a pause and resets the health history. Must be
 * below any dead-member threshold.
 */
export const autopilotEvaluationGapMsMax = 10_000;

/** Timeout for approving an autopilot step (a linearizable read and an audit record). Matches the request timeout. */
export const autopilotApprovalTimeoutMs = 30_000;

/** Delay after a failed autopilot step, so that it is not retried on every evaluation. */
export const autopilotRetryMs = 10_000;

/**
 * Minimum interval between log lines about forged messages from one node. Such messages can arrive thousands of times
 * per second.
 */
export const forgedMessageLogIntervalMs = 10_000;

/**
 * Maximum term increase since startup: one election per millisecond for thirty years. Higher terms are treated as
 * forged.
 */
export const raftTermIncreaseMax: number = 2 ** 40;

/**
 * Highest accepted term. It is well below `Number.MAX_SAFE_INTEGER`, and reaching it with forged terms takes thousands
 * of restarts.
 */
export const raftTermMax: number = 2 ** 52;
