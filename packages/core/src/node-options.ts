import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { AutopilotHost } from './autopilot/autopilot.ts';
import type { ClusterHealth } from './autopilot/autopilot-state.ts';
import type { CompactionPolicy, LogSpaceLimits, LogSpaceUsage } from './state/compaction.ts';
import type { DiskSpace } from './disk/free-space.ts';
import type { LogSizeIndex } from './log/log-sizes.ts';
import type { LogStore, StoredLog } from './log/log-store.ts';
import type { PeerTermAndCommitIndexStore } from './members/member-reports.ts';
import type { BootstrapMember } from './members/bootstrap.ts';
import type { NodeProblemTracker } from './members/problem-tracker.ts';
import type { BuildInfo } from './peers/node-report.ts';
import type { EpochProof, PeerEvents, PeerTransport } from './peers/peers.ts';
import type { SnapshotDownloader } from './peers/snapshot-transfer.ts';
import type { Consensus, NodeStatus, StateMachine } from './port.ts';
import type { RaftOptions } from './raft/core.ts';
import type { RaftLimits } from './raft/limits.ts';
import type { Raft } from './raft/raft.ts';
import type { Clock, RaftTimings } from './clocks/timings.ts';

export interface NodeOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  readonly store: LogStore;
  readonly stored: StoredLog;
  /** Opens the streams to the other nodes. */
  readonly peers: (events: PeerEvents) => PeerTransport;
  readonly pullSnapshot: SnapshotDownloader;
  readonly machine: StateMachine;
  /** Initial voters of a new log, including this node. A stored membership takes precedence. */
  readonly members: readonly BootstrapMember[];
  /**
   * Whether this node joins an existing cluster. If so, `members` only lists nodes to connect to until a snapshot
   * supplies the membership.
   */
  readonly isJoining?: boolean;
  /** Random number that identifies the data directory. The leader records it in the membership. */
  readonly incarnation?: number;
  /** This node's region. The leader records it in the member list. */
  readonly region?: string | undefined;
  /** The region to make the primary if this node leads a cluster that names none. Needs `autopilot`. */
  readonly initialPrimaryRegion?: string | undefined;
  /** Version information that this node reports to its peers. */
  readonly build?: BuildInfo;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
  /** Called at most once, on an unrecoverable error. The driver has stopped, and the process must exit. */
  readonly onFatal: (error: unknown) => void;
  readonly timings?: Partial<RaftTimings>;
  readonly compaction?: CompactionPolicy;
  /** Sizes of the stored entries. If omitted, only entries that are applied from now on count toward the log's size. */
  readonly logSizes?: LogSizeIndex;
  /** Returns the log's share of the disk. Called once per tick. If omitted, only `compaction` limits the log. */
  readonly planLogSpace?: (usage: LogSpaceUsage) => LogSpaceLimits;
  readonly raftLimits?: RaftLimits;
  /** Factory for the Raft core, for example to add tracing. Defaults to a plain `Raft`. */
  readonly newRaft?: (options: RaftOptions) => Raft;
  /** Returns the free disk space. If omitted, space is unlimited. */
  readonly diskSpace?: () => DiskSpace;
  /**
   * Persists the highest term and commit index reported by each peer, to detect disk rollbacks. If omitted, these are
   * lost on restart.
   */
  readonly memory?: PeerTermAndCommitIndexStore;
  /**
   * Reason why the node was taken out of service before this restart (see `onQuarantine`). If set, the node stays out
   * of service.
   */
  readonly quarantine?: string;
  /**
   * Called when an authenticated peer shows that the local disk was rolled back to an older copy. To keep the node out
   * of service, the caller must persist `reason` and pass it as `quarantine` on every later start.
   */
  readonly onQuarantine?: (reason: string) => void;
  /** The last proof that `onEpochProof` received. The node presents it even while it is sealed. */
  readonly epochProof?: EpochProof | undefined;
  /** Called when the node has issued the proof of a new epoch, which the caller should persist. It must not throw. */
  readonly onEpochProof?: (proof: EpochProof) => void;
  /** Enables automatic promotion and removal of members while this node is the leader. */
  readonly autopilot?: AutopilotHost;
  /**
   * Handles application-level requests that nodes send to the leader with `Consensus.callLeaderHost`. Must call `done`
   * once and must not throw.
   */
  readonly onHostRequest?: (request: Uint8Array, done: (response: Uint8Array) => void) => void;
  /** Handles requests sent with `Consensus.callMember`. Must call `done` once and must not throw. */
  readonly onMemberRequest?: (request: Uint8Array, done: (response: Uint8Array) => void) => void;
  /** Like `onMemberRequest`, for requests with `isTlsOnly`. The sender may have only a member's stolen disk. */
  readonly onTlsOnlyRequest?: (request: Uint8Array, done: (response: Uint8Array) => void) => void;
  /** Schedules a loop iteration after pending I/O. Defaults to `setImmediate`. */
  readonly schedule?: (turn: () => void) => void;
}

/** Extends `Consensus` with controls for the process that runs the node. */
export interface ConsensusNode extends Consensus {
  /** Keeps transactions in this leader's queue until the result is disposed. Their deadlines still apply. */
  readonly holdTransactions: () => Disposable;
  /** Resumes applying entries, for example after unseal. */
  readonly resumeApply: () => void;
  /** Starts an election immediately, unless the node could not start one after an election timeout. */
  readonly campaign: () => void;
  /**
   * Starts a leadership transfer to `to`, or to the most up-to-date voter, without reporting the result. Does nothing
   * on a follower.
   */
  readonly transferLeader: (to?: NodeId) => void;
  /** Returns the term of a committed entry, or undefined if log compaction has removed the entry. */
  readonly termAt: (index: LogIndex) => Term | undefined;
  readonly status: () => NodeStatusWithMetrics;
  readonly load: () => RaftNodeLoad;
  readonly problems: Pick<
    NodeProblemTracker,
    'listHostProblems' | 'listOwn' | 'hasHealthierPeer' | 'hasEverProvenKeys'
  >;
}

/** Node status with driver metrics. Counters start at zero with each process. */
export interface NodeStatusWithMetrics extends NodeStatus {
  readonly turns: number;
  readonly lateTicks: number;
  readonly leadershipsLost: number;
  readonly messagesDropped: number;
  /** Number of forged messages received with a member's TLS key. They can indicate a stolen disk. */
  readonly forgeries: number;
  readonly proposalsForwarded: number;
  readonly outcomesUnknown: number;
  readonly compactions: number;
  /** Estimated disk space of the log's entries. */
  readonly logBytes: number;
  readonly snapshotsTaken: number;
  readonly snapshotsInstalled: number;
  readonly isDiskStalled: boolean;
  /** Number of times that a log write exceeded the stall threshold. */
  readonly diskStalls: number;
  /** Whether the state is corrupt and is being replaced with a peer's snapshot. */
  readonly isStateRefetching: boolean;
  readonly statesRefetched: number;
  /** Free disk space, or undefined if it is not monitored. */
  readonly diskSpace: DiskSpace | undefined;
  /** Offset of the leader's clock from the voters' median, positive if ahead. Always 0 on followers. */
  readonly clockOffsetMs: number;
  /** Cluster health according to autopilot. Undefined on followers. */
  readonly clusterHealth: ClusterHealth | undefined;
}

/** Subset of the node status that is cheap enough to read on every loop iteration. */
export interface RaftNodeLoad extends Pick<NodeStatusWithMetrics, 'raft' | 'proposalsWaiting'> {
  /** Whether the Raft core still has output to process because the last loop iteration reached its batch limit. */
  readonly hasMore: boolean;
}
