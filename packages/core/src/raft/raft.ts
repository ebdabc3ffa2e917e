import { LogIndex, type NodeId, Term } from '@lockstep/contract/ids';
import { type RaftState, createRaftState, noNodeId, type RaftOptions } from './core.ts';
import {
  campaign,
  checkQuorum,
  handleVote,
  handleVoteReply,
  handleSelfVotePersisted,
  shareCommit,
} from './election.ts';
import { handleAppend, handleHeartbeat, handleSnapshot } from './follower.ts';
import { tallyVotes } from './quorum.ts';
import { hasReady, handleEntriesFetchedForApply, takeReady } from './ready.ts';
import type { ReplicationProgress } from './progress.ts';
import {
  abortLeadershipTransfer,
  updateLeaderMatchIndex,
  appendAsLeader,
  broadcastHeartbeat,
  handleAppendReply,
  handleHeartbeatReply,
  hasCommittedInTerm,
  handleEntriesFetchedForPeer,
  sendHeartbeats,
  transferLeadership,
  getProposalDropReason,
} from './replication.ts';
import {
  applyMembership,
  isMembershipChangePending,
  maybeLeaveJointConfig,
  proposeMembership,
} from './reconfiguration.ts';
import { becomeFollower, generateElectionTimeout } from './roles.ts';
import type {
  Entry,
  Membership,
  MembershipChange,
  Message,
  ProposeResult,
  RaftStatus,
  Ready,
  Role,
  SnapshotMeta,
} from './types.ts';

/**
 * The Raft state machine of one node, with etcd-raft's semantics. It consumes messages, ticks and proposals, and
 * `ready()` returns the resulting writes, messages, committed entries and reads. It has no I/O, clock or randomness of
 * its own.
 *
 * It is not reentrant. A thrown error means that the log is corrupt or the caller violated the API contract, and the
 * process must stop.
 */
export class Raft {
  readonly #core: RaftState;

  /** Tests can pass in `core`, so that they can inspect the internal state. */
  constructor(options: RaftOptions, core: RaftState = createRaftState(options)) {
    this.#core = core;
  }

  get lastIndex(): LogIndex {
    return this.#core.log.lastIndex;
  }

  get term(): Term {
    return this.#core.term;
  }

  get role(): Role {
    return this.#core.role;
  }

  /** ID of the current leader, or 0 if unknown. */
  get leader(): NodeId {
    return this.#core.leader;
  }

  get commit(): LogIndex {
    return this.#core.log.commit;
  }

  /** Returns true if the log contains an entry with this index and term. */
  hasEntry({ index, term }: Pick<Entry, 'index' | 'term'>): boolean {
    return this.#core.log.matches(index, term);
  }

  /** True if this node is the leader and has committed an entry in its term. */
  get hasCommittedInTerm(): boolean {
    return this.#core.role === 'leader' && hasCommittedInTerm(this.#core);
  }

  /** True if a membership change may still be unapplied. Meaningful only on the leader. */
  get isMembershipPending(): boolean {
    return isMembershipChangePending(this.#core);
  }

  /**
   * Processes a message from another node. Pass a `snapshot` message only after receiving the snapshot's contents,
   * because the next `ready()` may install it.
   */
  step(message: Message): void {
    const core = this.#core;
    if (message.to !== core.id || message.from === core.id || message.term === 0) return;
    if (message.term > core.term && !handleHigherTerm(core, message)) return;
    if (message.term < core.term) {
      handleLowerTerm(core, message);
      return;
    }
    if (message.type === 'vote' || message.type === 'pre-vote') handleVote(core, message);
    else if (core.role === 'leader') stepLeader(core, message);
    else stepFollower(core, message);
  }

  /**
   * Advances the logical clock by one tick. After a pause, call it once rather than once per missed tick.
   *
   * @param periods - Tick periods since the last call. Only the heartbeat interval counts them all, because the
   * followers' election timers keep running while the leader is busy.
   */
  tick(periods = 1): void {
    const core = this.#core;
    core.electionElapsed += 1;
    if (core.role === 'leader') {
      tickLeader(core, periods);
    } else if (core.electionElapsed >= core.electionTimeout) {
      handleElectionTimeout(core);
    }
  }

  /**
   * Appends one entry per item, starting at `lastIndex + 1`. Only the leader accepts proposals; the caller is
   * responsible for forwarding.
   */
  propose(data: readonly Uint8Array[], type: 'transactions' | 'control' = 'transactions'): ProposeResult {
    const core = this.#core;
    const reason = getProposalDropReason(core);
    if (reason !== undefined) return { kind: 'dropped', reason };
    let bytes = 0;
    for (const item of data) bytes += item.length;
    if (!core.uncommitted.hasRoom(bytes)) return { kind: 'dropped', reason: 'uncommitted-limit' };
    return { kind: 'appended', firstIndex: appendAsLeader(core, data, type), term: core.term };
  }

  /**
   * Requests a linearizable read. `id` later appears in `Ready.reads` with the index to apply before serving the read.
   * It appears in `Ready.readsDropped` instead if the node is not the leader, loses or is transferring leadership, or
   * has too many pending reads.
   */
  readIndex(id: number): void {
    const core = this.#core;
    if (core.role === 'leader' && core.transferee === noNodeId) core.reads.enqueue(id);
    else core.reads.drop(id);
  }

  /**
   * Returns the read index for a follower's ReadIndex request if no round of heartbeats is needed. Otherwise returns
   * undefined, and the caller must use `readIndex`.
   *
   * A follower sends its request after the reads arrived. So a request with this node's term proves as much as a
   * heartbeat reply: the follower had not voted in a later term. If the follower and this node are a quorum, no other
   * leader can have been elected before the reads arrived (Raft thesis §6.4).
   *
   * @param term - The follower's term when it sent the request.
   */
  confirmFollowerRead(follower: NodeId, term: Term): LogIndex | undefined {
    if (term !== this.#core.term) return undefined;
    return this.findReadIndex((node) => node === follower);
  }

  /**
   * Returns the index of a read that this leader and the given peers have confirmed. Returns undefined unless they are
   * a quorum, and this node is a leader that serves reads.
   */
  findReadIndex(hasConfirmed: (peer: NodeId) => boolean): LogIndex | undefined {
    const core = this.#core;
    if (core.role !== 'leader' || core.transferee !== noNodeId || !hasCommittedInTerm(core)) return undefined;
    const isQuorum = tallyVotes(core.voters, (node) => node === core.id || hasConfirmed(node)) === 'won';
    return isQuorum ? core.log.commit : undefined;
  }

  /** Starts a campaign as if the election timeout had elapsed. */
  campaign(): void {
    campaign(this.#core, this.#core.preVote ? 'pre-vote' : 'vote');
  }

  /** Transfers leadership to `to`. Does nothing unless this node is the leader and `to` is a voter. */
  transferLeader(to: NodeId): void {
    if (this.#core.role === 'leader') transferLeadership(this.#core, to);
  }

  /** Abandons leadership or the current campaign, and becomes a follower with no known leader. */
  stepDown(): void {
    if (this.#core.role !== 'follower') becomeFollower(this.#core, this.#core.term, noNodeId);
  }

  /** Clears a follower's leader so that it can vote before its election timeout. */
  forgetLeader(): void {
    if (this.#core.role === 'follower') this.#core.leader = noNodeId;
  }

  /**
   * Reports that the connection to `node` failed. Messages may have been lost, so the peer returns to the `probe`
   * state, and unconfirmed reads ask all voters.
   */
  reportUnreachable(node: NodeId): void {
    const core = this.#core;
    const peer = core.progress.get(node);
    if (peer?.state === 'replicate' && node !== core.id) peer.becomeProbe();
    sendHeartbeats(core, core.reads.widen(core.voters, core.id));
  }

  /** Reports that a snapshot requested in `Ready.snapshotsWanted` is available, and announces it to the peer. */
  snapshotOffered(to: NodeId, meta: SnapshotMeta): void {
    const core = this.#core;
    const peer = core.progress.get(to);
    if (!peer?.isSnapshotWanted) return;
    peer.becomeSnapshot(meta.index);
    core.messages.push({ type: 'snapshot', from: core.id, to, term: core.term, meta });
  }

  /** Reports that a snapshot could not be created or installed. It is retried after the peer's next reply. */
  snapshotFailed(to: NodeId): void {
    const peer = this.#core.progress.get(to);
    if (peer?.state === 'snapshot' || peer?.isSnapshotWanted) peer.snapshotFailed();
  }

  /** Reports that all batches up to `sequence` are durable. Must be called in order. */
  persisted(sequence: number): void {
    const core = this.#core;
    if (sequence > core.sequence)
      throw new Error(`batch ${sequence} was reported durable, but only ${core.sequence} were issued`);
    if (sequence <= core.persistedSequence) return;
    core.persistedSequence = sequence;
    core.log.persisted(sequence);
    if (core.role === 'leader') updateLeaderMatchIndex(core);
    else handleSelfVotePersisted(core, sequence);
  }

  /** Reports that the state machine has applied all entries up to `index`. */
  appliedTo(index: LogIndex): void {
    const core = this.#core;
    if (index > core.log.handedOut) throw new Error(`applied ${index}, but only ${core.log.handedOut} was handed out`);
    if (index <= core.applied) return;
    core.applied = index;
    core.uncommitted.appliedTo(index);
    maybeLeaveJointConfig(core);
  }

  /**
   * Proposes a membership change, which takes effect in `applyMembership`. The proposal is dropped if another change is
   * pending, no entry has committed in this term, or the change is invalid for the current membership.
   */
  proposeMembership(change: MembershipChange): ProposeResult {
    return proposeMembership(this.#core, change);
  }

  /**
   * Applies a committed membership entry and returns the resulting membership. Call it for each membership entry in
   * order, before processing the rest of the `Ready`. Pass `undefined` to reject a change. Rejected and invalid changes
   * have no effect.
   */
  applyMembership(change: MembershipChange | undefined, index: LogIndex): Membership {
    return applyMembership(this.#core, change, index);
  }

  /**
   * Delivers the result of fetch `id`. Results of superseded fetches, including peer fetches from an earlier term or
   * role, are ignored.
   */
  entriesFetched(id: number, entries: readonly Entry[] | 'compacted'): void {
    const core = this.#core;
    if (id === 0) return;
    if (id === core.localFetchId) {
      handleEntriesFetchedForApply(core, entries);
      return;
    }
    for (const peer of core.progress.values())
      if (peer.fetchId === id) handleEntriesFetchedForPeer(core, peer, entries);
  }

  /** Reports that the store has discarded all entries up to `meta.index`. */
  compacted(meta: SnapshotMeta): void {
    this.#core.log.compact({ firstIndex: meta.index, term: meta.term });
  }

  hasReady(): boolean {
    return hasReady(this.#core);
  }

  ready(): Ready {
    return takeReady(this.#core);
  }

  /** Returns the node's status for operators and tests. Allocates on every call. */
  status(): RaftStatus {
    const core = this.#core;
    const { log, role } = core;
    return {
      id: core.id,
      role,
      term: core.term,
      vote: core.vote,
      leader: core.leader,
      commit: log.commit,
      applied: core.applied,
      stable: log.stable,
      firstIndex: log.firstIndex,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      tailFirstIndex: log.tailFirstIndex,
      tailBytes: log.tailBytes,
      uncommittedBytes: core.uncommitted.bytes,
      readsWaiting: core.reads.waitingCount,
      membership: core.membership,
      isMembershipPending: role === 'leader' && isMembershipChangePending(core),
      progress: [...core.progress.values()].map((peer) => peer.status()),
    };
  }
}

/**
 * Handles a message with a higher term by becoming a follower in that term, except for pre-votes. Returns false if the
 * message must be ignored.
 */
function handleHigherTerm(core: RaftState, message: Message): boolean {
  const isVote = message.type === 'vote' || message.type === 'pre-vote';
  if (
    isVote &&
    !message.transfer &&
    core.checkQuorum &&
    core.leader !== noNodeId &&
    core.electionElapsed < core.electionTicks
  ) {
    // Ignore vote requests while the leader is active, so that a partitioned or removed node cannot disrupt it (Raft
    // thesis §4.2.3).
    return false;
  }
  // Pre-vote requests and grants carry a future term, which must not be adopted.
  if (message.type === 'pre-vote' || (message.type === 'pre-vote-reply' && !message.rejected)) return true;
  const isFromLeader = message.type === 'append' || message.type === 'heartbeat' || message.type === 'snapshot';
  becomeFollower(core, message.term, isFromLeader ? message.from : noNodeId);
  return true;
}

function handleLowerTerm(core: RaftState, message: Message): void {
  const { id: from, term } = core;
  const to = message.from;
  if (message.type === 'append' || message.type === 'heartbeat') {
    if (!core.checkQuorum && !core.preVote) return;
    // Reply so that the stale leader learns this node's higher term. With check-quorum or pre-vote enabled, no other
    // message would update the leader, and this node could never rejoin.
    const index = LogIndex(0);
    const hintIndex = LogIndex(0);
    const hintTerm = Term(0);
    core.messagesAfterPersist.push({
      type: 'append-reply',
      from,
      to,
      term,
      index,
      rejected: false,
      hintIndex,
      hintTerm,
    });
  } else if (message.type === 'pre-vote') {
    // Reject explicitly so that the candidate learns the higher term. Otherwise a cluster with mixed pre-vote settings
    // could deadlock.
    core.messagesAfterPersist.push({ type: 'pre-vote-reply', from, to, term, rejected: true });
  } else if (message.type === 'pre-vote-reply') {
    shareCommit(core, message);
  }
}

function stepFollower(core: RaftState, message: Message): void {
  switch (message.type) {
    case 'append':
      followLeader(core, message.from);
      handleAppend(core, message);
      return;
    case 'heartbeat':
      followLeader(core, message.from);
      handleHeartbeat(core, message);
      return;
    case 'snapshot':
      followLeader(core, message.from);
      handleSnapshot(core, message);
      return;
    case 'vote-reply':
    case 'pre-vote-reply':
      handleVoteReply(core, message);
      return;
    case 'timeout-now':
      // Leadership transfers skip the pre-vote, because the leader requested the election.
      if (core.role === 'follower') campaign(core, 'transfer');
      return;
    default:
    // Ignore replies to messages that this node sent while it was leader.
  }
}

/** Recognizes the leader of the current term: ends any campaign and resets the election timer. */
function followLeader(core: RaftState, leader: NodeId): void {
  if (core.role !== 'follower') becomeFollower(core, core.term, leader);
  core.electionElapsed = 0;
  core.leader = leader;
}

function stepLeader(core: RaftState, message: Message): void {
  const peer: ReplicationProgress | undefined = core.progress.get(message.from);
  if (peer === undefined) return;
  if (message.type === 'append-reply') handleAppendReply(core, peer, message);
  else if (message.type === 'heartbeat-reply') handleHeartbeatReply(core, peer, message);
}

/** Starts a campaign after an election timeout. A node that cannot campaign retries after another timeout. */
function handleElectionTimeout(core: RaftState): void {
  core.electionTimeout = core.electionElapsed + generateElectionTimeout(core);
  campaign(core, core.preVote ? 'pre-vote' : 'vote');
  // A node that could not campaign must still forget the unresponsive leader, or it would deny its vote to other
  // candidates.
  if (core.role === 'follower') core.leader = noNodeId;
}

function tickLeader(core: RaftState, periods: number): void {
  core.heartbeatElapsed += periods;
  if (core.electionElapsed >= core.electionTicks) {
    core.electionElapsed = 0;
    if (core.checkQuorum) checkQuorum(core);
    if (core.role !== 'leader') return;
    abortLeadershipTransfer(core);
  }
  maybeLeaveJointConfig(core);
  const unasked = core.reads.widen(core.voters, core.id);
  if (core.heartbeatElapsed >= core.heartbeatTicks) {
    core.heartbeatElapsed = 0;
    broadcastHeartbeat(core);
  } else {
    sendHeartbeats(core, unasked);
  }
}
