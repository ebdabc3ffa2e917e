import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { InflightLimits } from './inflights.ts';
import type { RaftLimits } from './limits.ts';
import type { ReplicationProgress } from './progress.ts';
import { isVoter, type Voters } from './quorum.ts';
import { RaftLog, type StoredLogSummary } from './raft-log.ts';
import { ReadIndexTracker } from './reads.ts';
import type { Entry, EntryFetchRequest, HardState, Membership, Message, Role, SnapshotMeta } from './types.ts';
import { UncommittedBytesLimiter } from './uncommitted-bytes.ts';

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * Base election timeout in ticks. The actual timeout is random, between one and two times this value, and is chosen
   * again on every role change.
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  readonly hardState: HardState;
  /** The snapshot that precedes the log's first entry. */
  readonly snapshot: SnapshotMeta;
  /** The current membership, including all changes up to `membershipIndex`. */
  readonly membership: Membership;
  /**
   * Log index through which membership changes are already applied. Raft does not apply those changes again. Defaults
   * to `applied`, but may be higher.
   */
  readonly membershipIndex?: LogIndex;
  /**
   * Last index applied by the state machine, at least `snapshot.index`. `ready()` returns committed entries after this
   * index.
   */
  readonly applied: LogIndex;
  readonly stored: StoredLogSummary;
  readonly limits: RaftLimits;
  /** Enables pre-vote. Defaults to true; disable it only for etcd's test cases. */
  readonly preVote?: boolean;
  /** Makes a leader step down if a quorum is inactive. Defaults to true; disable it only for etcd's test cases. */
  readonly checkQuorum?: boolean;
  /** Makes a leader step down when it applies its own removal or demotion. Defaults to true. */
  readonly stepDownOnRemoval?: boolean;
  /** Returns false to prevent the node from campaigning, for example while it is sealed or low on disk space. */
  readonly isElectable?: () => boolean;
}

/** Placeholder node ID that means no leader, no vote or no transferee. */
export const noNodeId: NodeId = NodeId(0);

/** The mutable state of one Raft node. It is owned by `Raft` and modified only by the modules in this folder. */
export interface RaftState {
  readonly id: NodeId;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: (below: number) => number;
  readonly limits: RaftLimits;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly stepDownOnRemoval: boolean;
  readonly isElectable: () => boolean;

  readonly log: RaftLog;
  term: Term;
  vote: NodeId;
  role: Role;
  leader: NodeId;

  electionElapsed: number;
  heartbeatElapsed: number;
  /** The randomized election timeout, in ticks. */
  electionTimeout: number;

  membership: Membership;
  voters: Voters;
  /** Index through which membership changes have been applied. */
  membershipIndex: LogIndex;
  /** Index of the last committed membership change that `ready()` has returned for applying. */
  membershipHandedOut: LogIndex;
  /** The leader accepts no membership change until the entry at this index has been applied. */
  pendingMembershipIndex: LogIndex;
  /** Last index applied by the state machine, as reported through `appliedTo`. */
  applied: LogIndex;

  /** Votes received in the current campaign. A candidate's own vote is added once it is durable. */
  readonly votes: Map<NodeId, boolean>;
  /** Sequence number of the batch that persists the candidate's own vote; 0 until `ready()` returns that batch. */
  voteSequence: number;

  /** Replication progress of every member, including this node, sorted by ID. Leader only. */
  progress: Map<NodeId, ReplicationProgress>;
  /** Whether an append message must be built for at least one peer. Used only on the leader. */
  isAppendWanted: boolean;
  /** Target of the leadership transfer in progress, or `noNodeId`. */
  transferee: NodeId;
  readonly uncommitted: UncommittedBytesLimiter;
  readonly reads: ReadIndexTracker;

  /** Sequence number of the last batch returned by `ready()`. */
  sequence: number;
  persistedSequence: number;
  /** The last hard state returned by `ready()` for persisting. */
  prevHardState: HardState;
  prevRole: Role;
  prevLeader: NodeId;

  messages: Message[];
  messagesAfterPersist: Message[];
  fetches: EntryFetchRequest[];
  snapshotsWanted: { readonly to: NodeId; readonly minIndex: LogIndex }[];
  lastFetchId: number;
  /** ID of the pending fetch of committed entries to apply locally; 0 if none. */
  localFetchId: number;
  /** Committed entries that were read from the log store and have not yet been returned by `ready()`. */
  fetchedCommitted: readonly Entry[];
}

export function createRaftState(options: RaftOptions): RaftState {
  const { hardState, snapshot, applied } = options;
  const log = new RaftLog({ snapshot, stored: options.stored, commit: hardState.commit, applied });
  // The store may have loaded more recent entries than the in-memory limit allows, so evict the excess.
  log.evict(options.limits.tailBytesMax);
  const membershipIndex = options.membershipIndex ?? applied;
  return {
    id: options.id,
    electionTicks: options.electionTicks,
    heartbeatTicks: options.heartbeatTicks,
    random: options.random,
    limits: options.limits,
    preVote: options.preVote ?? true,
    checkQuorum: options.checkQuorum ?? true,
    stepDownOnRemoval: options.stepDownOnRemoval ?? true,
    isElectable: options.isElectable ?? (() => true),
    log,
    term: hardState.term,
    vote: hardState.vote,
    role: 'follower',
    leader: noNodeId,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    electionTimeout: options.electionTicks + options.random(options.electionTicks),
    membership: options.membership,
    voters: getVoters(options.membership),
    membershipIndex,
    membershipHandedOut: membershipIndex,
    pendingMembershipIndex: LogIndex(0),
    applied,
    votes: new Map(),
    voteSequence: 0,
    progress: new Map(),
    isAppendWanted: false,
    transferee: noNodeId,
    uncommitted: new UncommittedBytesLimiter(options.limits.uncommittedBytesMax),
    reads: new ReadIndexTracker(options.limits.readsWaitingMax),
    sequence: 0,
    persistedSequence: 0,
    prevHardState: { ...hardState, commit: log.commit },
    prevRole: 'follower',
    prevLeader: noNodeId,
    messages: [],
    messagesAfterPersist: [],
    fetches: [],
    snapshotsWanted: [],
    lastFetchId: 0,
    localFetchId: 0,
    fetchedCommitted: [],
  };
}

export function getVoters(membership: Membership): Voters {
  return { incoming: membership.voters, outgoing: membership.votersOutgoing };
}

export function getInflightLimits(core: RaftState): InflightLimits {
  return { messages: core.limits.inflightMessagesMax, bytes: core.limits.inflightBytesMax };
}

/** Returns true if this node may become leader: it is a voter and is not restoring a snapshot. */
export function isPromotable(core: RaftState): boolean {
  return isVoter(core.voters, core.id) && !core.log.isRestoring;
}
