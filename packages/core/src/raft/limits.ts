const KiB = 1024;
const MiB = 1024 * KiB;

/** Resource limits of one Raft node. The defaults suit clusters of up to nine nodes. */
export interface RaftLimits {
  /**
   * Maximum size of the entries in one append, including `entryOverheadBytes` for each. A single entry may exceed it.
   */
  readonly appendBytesMax: number;
  /** Maximum unacknowledged non-empty appends per peer. */
  readonly inflightMessagesMax: number;
  /** Maximum bytes of unacknowledged entries per peer. */
  readonly inflightBytesMax: number;
  /** Maximum data size of the leader's unapplied proposals. A proposal of any size is accepted if none is pending. */
  readonly uncommittedBytesMax: number;
  /** Maximum bytes of committed entries returned by one `ready()` call. A single entry may exceed it. */
  readonly committedBytesPerReadyMax: number;
  /** Maximum reads waiting for quorum confirmation. Further reads are dropped. */
  readonly readsWaitingMax: number;
  /**
   * Maximum bytes of durable, committed entries cached in memory, so that slightly lagging peers cause no disk reads.
   */
  readonly tailBytesMax: number;
}

export const defaultRaftLimits: RaftLimits = {
  /** Small enough that two append messages fit in a 4 MiB gRPC message. */
  appendBytesMax: 1 * MiB,
  /** A window of 256 messages sustains 10,000 messages per second at a round-trip time of 25 ms. */
  inflightMessagesMax: 256,
  /** Limits the leader memory that a stalled peer can consume. */
  inflightBytesMax: 16 * MiB,
  /** Applies backpressure to clients when the disk or the quorum cannot keep up. */
  uncommittedBytesMax: 64 * MiB,
  /** Limits how long applying entries can delay messages and ticks. */
  committedBytesPerReadyMax: 4 * MiB,
  /** This limit can be high, because pending reads use little memory. Reaching it means that the quorum is lost. */
  readsWaitingMax: 65_536,
  /** Enough to serve a follower from memory even if it lags by one second of writes at 16 MiB/s. */
  tailBytesMax: 16 * MiB,
};

/** Bytes added to each entry's size to account for its overhead, so that empty entries also count toward limits. */
export const entryOverheadBytes: number = 32;

/** Maximum number of cluster members. The peer protocol and the log store have the same limit. */
export const clusterMembersMax: number = 256;

/**
 * Maximum number of removed nodes to remember. The oldest are forgotten first, and are then rejected as unknown peers.
 */
export const removedMemberRecordsMax: number = 256;

/** Maximum length of a region's name. */
export const regionNameBytesMax: number = 63;
