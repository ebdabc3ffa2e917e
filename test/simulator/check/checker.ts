import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import type { RaftNodeLoad } from '@lockstep/core/node-options';
import type { Entry, HardState, Message, PersistBatch, Ready, Role, SnapshotMeta } from '@lockstep/core/raft/types';
import type { RaftLimits } from '@lockstep/core/raft/limits';
import type { KeyValueState } from '../key-value.ts';
import { assertInvariant } from '../violation.ts';
import { assertAcknowledgedEntryIsDurable, assertVoteIsDurable } from './acknowledgements.ts';
import { assertQueuesWithinLimits } from './bounds.ts';
import { CommittedHistory } from './committed-history.ts';
import { ElectionHistory } from './elections.ts';
import { formatVotingConfig } from './membership-model.ts';
import {
  assertSyncedWritesSurvivedCrash,
  assertTermAndVoteSurvivedRestart,
  assertNoEntryAboveCurrentTerm,
} from './disk-images.ts';
import { LogMatchingChecker } from './log-matching.ts';
import { markBatchDurable, createObservedNodeState, type ObservedNodeState } from './node-view.ts';
import { assertRaftStateIsConsistent, checkReplicationProgress, recordSnapshotAck } from './positions.ts';
import { hasQuorum } from './quorums.ts';

export interface InvariantCheckerOptions {
  readonly nowMs: () => number;
  /** Minimum time between receiving a heartbeat and starting a campaign. */
  readonly quietMs: number;
  /** Raft limits shared by all nodes. */
  readonly limits: RaftLimits;
}

/**
 * Checks Raft's safety properties (Ongaro's thesis, figure 3.2) and implementation invariants across all nodes,
 * incrementally after every event. Each check's name starts with the number of its invariant, as in `1 one leader in a
 * term`.
 */
export class InvariantChecker {
  readonly committed: CommittedHistory = new CommittedHistory();
  readonly elections: ElectionHistory = new ElectionHistory();
  readonly #options: InvariantCheckerOptions;
  readonly #nodes = new Map<NodeId, ObservedNodeState>();
  readonly #logs = new LogMatchingChecker();

  constructor(options: InvariantCheckerOptions) {
    this.#options = options;
  }

  /** Records that a node started from the given disk image. */
  onStart(
    id: NodeId,
    params: { readonly image: MemoryLogImage; readonly applied: number; readonly isJoining: boolean },
  ): void {
    const { image, applied } = params;
    const existing = this.#nodes.get(id);
    const view = createObservedNodeState({ id, run: (existing?.run ?? 0) + 1, applied }, image);
    this.#nodes.set(id, view);
    // If the log lists no voters, use the cluster's initial membership, except on a node that is still joining.
    if (image.membership.voters.length === 0 && !params.isJoining)
      view.voting = this.committed.votingAt(0) ?? view.voting;
    assertNoEntryAboveCurrentTerm(id, view.log);
    this.#checkVoting(view, image.membership);
    if (existing !== undefined) assertTermAndVoteSurvivedRestart(existing, view);
  }

  /** Validates and records the disk image left by a crash. */
  onCrash(id: NodeId, image: MemoryLogImage): void {
    const node = this.#node(id);
    assertSyncedWritesSurvivedCrash(node, image);
    this.#nodes.set(id, createObservedNodeState({ id, run: node.run, applied: node.applied }, image));
  }

  /** Records a failed log write, after which the node must send no messages. */
  onWriteFailure(id: NodeId): void {
    this.#node(id).isPoisoned = true;
  }

  /** Checks one batch of output (`Ready`) from a node's Raft core against the safety invariants. */
  onReady(id: NodeId, ready: Ready): void {
    const node = this.#node(id);
    const { persist } = ready;
    const previousLeaderTerm = node.leaderTerm;
    if (persist !== undefined) this.#onPersist(node, ready, persist);
    if (ready.role !== 'leader') node.leaderTerm = undefined;
    else if (node.leaderTerm !== ready.term) this.#onElected(node, ready.term);
    const commit = persist?.hardState?.commit ?? 0;
    if (commit > node.commit) this.#onCommit(node, ready, commit);
    // If the leader has just stepped down, check its confirmed reads against the term in which it was leader.
    const readTerm = node.leaderTerm ?? previousLeaderTerm;
    for (const { id: read, index } of ready.reads) this.#onReadConfirmed(node, { read, index, term: readTerm });
    for (const read of ready.readsDropped) node.reads.onDrop(read);
    // Apply membership changes last, as the Raft driver does. The checks above must see the previous membership.
    for (const { type, index } of ready.committed) if (type === 'membership') this.#applyMembership(node, index);
  }

  onReadRequest(id: NodeId, read: number): void {
    this.#node(id).reads.onRequest(read);
  }

  /** Checks a read that leader `id` confirmed without heartbeats. */
  onFollowerReadConfirmed(id: NodeId, follower: NodeId): void {
    const { voting } = this.#node(id);
    assertInvariant(
      '21 the leader and the requesting follower are a quorum',
      hasQuorum(voting, (voter) => voter === id || voter === follower),
      () => `node ${id} confirmed a read of node ${follower} with ${formatVotingConfig(voting)}`,
    );
  }

  /** Exempts the node's next campaign from the election timeout check. */
  onForcedCampaign(id: NodeId): void {
    const node = this.#nodes.get(id);
    if (node !== undefined) node.campaign = 'forced';
  }

  onWriteStart(id: NodeId, batches: readonly PersistBatch[]): void {
    const node = this.#node(id);
    node.unsynced.push(...batches);
    // Apply the write that a node makes during startup recovery (sequence 0) to the checker's copy of the log.
    // `onReady` applies all other writes.
    for (const batch of batches) {
      if (batch.sequence !== 0) continue;
      node.log.apply(batch);
      if (batch.snapshot !== undefined) this.#onRestore(node, batch.snapshot);
    }
  }

  onWriteEnd(id: NodeId, batches: readonly PersistBatch[]): void {
    const node = this.#node(id);
    if (!batches.some((batch) => batch.mustSync)) return;
    for (const batch of node.unsynced.splice(0)) markBatchDurable(node, batch);
    assertNoEntryAboveCurrentTerm(id, node.durable);
  }

  onCompactEnd(id: NodeId, index: number): void {
    const node = this.#node(id);
    assertInvariant(
      '12 only applied entries are compacted',
      index <= node.applied,
      () => `node ${id} compacted ${index}, applied ${node.applied}`,
    );
    node.log.compact(index);
    node.durable.compact(index);
  }

  /**
   * Asserts that a leader does not compact its log beyond the index of a snapshot that a follower is still installing.
   */
  onCompactStart(id: NodeId, index: number, role: Role): void {
    if (role !== 'leader') return;
    for (const [peer, offered] of this.#node(id).offeredSnapshots) {
      assertInvariant(
        '12 compaction waits for snapshot installs',
        index <= offered,
        () => `leader ${id} compacts ${index}, node ${peer} was offered a snapshot of ${offered}`,
      );
    }
  }

  /** Checks an outgoing message. */
  onSend(id: NodeId, message: Message): void {
    const node = this.#node(id);
    assertInvariant(
      '24 no message is sent after a failed write',
      !node.isPoisoned,
      () => `node ${id} sent ${message.type}`,
    );
    node.reads.onSend(message);
    switch (message.type) {
      case 'vote-reply':
        if (message.rejected) return;
        this.elections.recordVote(id, message.term, message.to);
        return assertVoteIsDurable(node, message);
      case 'append-reply':
        if (!message.rejected)
          assertAcknowledgedEntryIsDurable(node, message, this.#leadersTermAt(message.term, message.index));
        return;
      case 'snapshot':
        node.offeredSnapshots.set(message.to, message.meta.index);
        return this.elections.recordLeaderMessage({ node: id, run: node.run }, message.term);
      case 'append':
      case 'heartbeat':
      case 'timeout-now':
        return this.elections.recordLeaderMessage({ node: id, run: node.run }, message.term);
      case 'pre-vote':
        return this.#onCampaign(node);
      case 'vote':
      case 'pre-vote-reply':
      case 'heartbeat-reply':
        return;
      default:
        message satisfies never;
    }
  }

  /** Records an incoming message. */
  onReceive(id: NodeId, message: Message): void {
    const node = this.#node(id);
    node.reads.onReceive(message);
    node.commitBound.onReceive(message);
    recordSnapshotAck(node, message);
    // Count only heartbeats as contact with the leader, because the receiving node may delay or drop snapshots and
    // appends.
    if (message.type !== 'heartbeat' || message.term < (node.last?.term ?? 0)) return;
    // A node that has missed the leader's promotion drops its heartbeats until it has a proof (`unproven-learner.ts`).
    const { voters, votersOutgoing } = node.voting;
    if (!voters.includes(message.from) && !votersOutgoing.includes(message.from)) return;
    node.lastHeartbeatMs = this.#options.nowMs();
    if (node.campaign === 'done') node.campaign = 'own';
  }

  /** Checks an entry that a node applied to its state machine. */
  applied(id: NodeId, entry: Entry, state: KeyValueState): void {
    const node = this.#node(id);
    assertInvariant(
      '6 entries are applied in order, once',
      entry.index === node.applied + 1,
      () => `node ${id} applied ${entry.index} after ${node.applied}`,
    );
    assertInvariant(
      '12 only locally durable entries are applied',
      node.durable.contains(entry.index, entry.term),
      () => `node ${id} applied ${entry.index}; its disk ends at ${node.durable.lastIndex}`,
    );
    node.applied = entry.index;
    this.committed.recordApply(entry);
    assertInvariant(
      '6 the same entries produce the same state',
      this.committed.matchesState(entry.index, state),
      () => `the state of node ${id} at ${entry.index} does not match the log`,
    );
  }

  onSnapshotInstall(id: NodeId, state: KeyValueState): void {
    const node = this.#node(id);
    assertInvariant(
      '11 the state index never decreases',
      state.index >= node.applied,
      () => `node ${id} installed a snapshot at ${state.index} after applying ${node.applied}`,
    );
    assertInvariant(
      '23 a snapshot matches the log',
      this.committed.matchesState(state.index, state),
      () => `node ${id} installed a divergent snapshot at ${state.index}`,
    );
    node.applied = state.index;
  }

  /** Checks a node's status at the end of an event loop turn. */
  onTurnEnd(id: NodeId, load: RaftNodeLoad): void {
    const node = this.#node(id);
    const status = load.raft;
    assertQueuesWithinLimits(load, this.#options.limits);
    assertRaftStateIsConsistent(node, load);
    node.last = status;
    if (status.role === 'leader') checkReplicationProgress(node, status, (peer) => this.#nodes.get(peer));
  }

  #onPersist(node: ObservedNodeState, ready: Ready, persist: PersistBatch): void {
    const { id } = node;
    const { hardState, snapshot } = persist;
    const isLeading = ready.role === 'leader' && node.leaderTerm === ready.term;
    assertInvariant(
      '4 a leader only appends',
      !isLeading || (persist.truncateFrom === undefined && snapshot === undefined),
      () => `leader ${id} of term ${ready.term} truncated its log from ${persist.truncateFrom ?? snapshot?.index}`,
    );
    node.log.apply(persist);
    if (snapshot !== undefined) this.#onRestore(node, snapshot);
    for (const entry of persist.entries) this.#logs.checkEntry(node, entry);
    if (isLeading) this.#checkSinglePendingChange(node, persist.entries);
    if (hardState !== undefined) this.#onHardState(id, hardState);
  }

  #onHardState(id: NodeId, { term, vote }: HardState): void {
    if (vote === id) this.elections.recordCampaign(term);
    this.elections.checkTerm(id, term);
  }

  #onRestore(node: ObservedNodeState, snapshot: SnapshotMeta): void {
    const { index, term, membership } = snapshot;
    assertInvariant(
      '7 committed entries never change',
      this.committed.termAt(index) === term,
      () =>
        `node ${node.id} begins its log after ${term}/${index}; committed there: term ${this.committed.termAt(index)}`,
    );
    node.commit = Math.max(node.commit, index);
    node.voting = membership;
    node.votingIndex = index;
    this.#checkVoting(node, membership);
  }

  /** Asserts that a membership loaded at startup or from a snapshot matches the committed log at its index. */
  #checkVoting({ id, votingIndex }: ObservedNodeState, membership: SnapshotMeta['membership']): void {
    const expected = this.committed.votingAt(votingIndex);
    // A node that has not joined yet has an empty membership.
    if (membership.voters.length === 0 || expected === undefined) return;
    assertInvariant(
      '17 the membership matches the log',
      formatVotingConfig(membership) === formatVotingConfig(expected),
      () =>
        `node ${id} has ${formatVotingConfig(membership)} at ${votingIndex}, expected ${formatVotingConfig(expected)}`,
    );
  }

  #applyMembership(node: ObservedNodeState, index: number): void {
    if (index <= node.votingIndex) return;
    node.votingIndex = index;
    node.voting = this.committed.votingAt(index) ?? node.voting;
  }

  /** Asserts that a leader appends a membership change only after all earlier ones have taken effect. */
  #checkSinglePendingChange(node: ObservedNodeState, entries: readonly Entry[]): void {
    const change = entries.find(({ type }) => type === 'membership');
    if (change === undefined) return;
    const pending = node.log.changesAfter(node.votingIndex);
    assertInvariant(
      '16 one membership change at a time',
      pending.length === 1,
      () => `leader ${node.id} has changes at ${pending.join(', ')} that have not taken effect`,
    );
  }

  #onElected(node: ObservedNodeState, term: number): void {
    const { id, run, log, durable } = node;
    node.leaderTerm = term;
    node.match.clear();
    node.offeredSnapshots.clear();
    this.elections.recordElection({ node: id, run }, term, node.voting);
    assertInvariant(
      '10 a vote is durable before it counts',
      durable.term === term && durable.vote === id,
      () => `node ${id} leads term ${term}; on its disk: term ${durable.term}, vote ${durable.vote}`,
    );
    const last = this.committed.lastIndexBeforeTerm(term);
    assertInvariant(
      '5 a leader has all committed entries',
      last <= log.snapshotIndex || log.termAt(last) === this.committed.termAt(last),
      () =>
        `node ${id} leads term ${term} without entry ${last} of term ${this.committed.termAt(last)}; its log ends at ${log.lastIndex}`,
    );
  }

  #onCommit(node: ObservedNodeState, ready: Ready, commit: number): void {
    const { id, log, last } = node;
    const lastTerm = log.termAt(commit);
    assertInvariant(
      '12 commit is in the log',
      lastTerm !== undefined,
      () => `node ${id} committed ${commit}; its log ends at ${log.lastIndex}`,
    );
    // A leader may advance its commit index only to an entry of its own term. Skip this check for a node that was just
    // elected, because it may have advanced the index as a follower.
    const hasLed = last?.role === 'leader' && last.term === ready.term && ready.role === 'leader';
    if (hasLed)
      assertInvariant(
        '9 a leader commits its own term',
        lastTerm === ready.term,
        () => `leader ${id} of term ${ready.term} committed ${commit} of term ${lastTerm}`,
      );
    if (last?.role !== 'leader')
      node.commitBound.checkCommit(id, { role: ready.role, commit, snapshotIndex: log.snapshotIndex });
    let isFirst = false;
    for (let index = Math.max(node.commit, log.snapshotIndex) + 1; index <= commit; index++) {
      const fact = { term: log.termAt(index) ?? 0, hash: log.hashAt(index) ?? 0, commitTerm: ready.term };
      if (this.committed.recordCommit(index, fact, log.changeAt(index))) isFirst = true;
    }
    node.commit = commit;
    if (isFirst) this.#checkFirstCommit(node, ready, { commit, term: lastTerm ?? 0 });
  }

  #checkFirstCommit(
    node: ObservedNodeState,
    ready: Ready,
    params: { readonly commit: number; readonly term: number },
  ): void {
    const { id, voting } = node;
    // A leader may commit and then step down in the same turn.
    assertInvariant(
      '13 a follower commits no more than its leader',
      ready.role === 'leader' || node.last?.role === 'leader',
      () => `node ${id}, ${ready.role} in term ${ready.term}, is the first to commit ${params.commit}`,
    );
    const isDurableAt = (voter: NodeId): boolean =>
      this.#nodes.get(voter)?.durable.contains(params.commit, params.term) ?? false;
    assertInvariant(
      '8 committed entries are durable on a quorum of voters',
      hasQuorum(voting, isDurableAt),
      () =>
        `${id} committed ${params.commit}, durable only at ${[...this.#nodes.keys()].filter(isDurableAt).join(', ')} of ${formatVotingConfig(voting)}`,
    );
  }

  /** Asserts that a node waits for the election timeout before it sends a pre-vote. */
  #onCampaign(node: ObservedNodeState): void {
    const quietMs = this.#options.nowMs() - (node.lastHeartbeatMs ?? Number.NEGATIVE_INFINITY);
    assertInvariant(
      'a follower does not campaign while it receives heartbeats',
      node.campaign !== 'own' || quietMs >= this.#options.quietMs,
      () => `node ${node.id} campaigned ${quietMs} ms after a heartbeat`,
    );
    if (node.campaign === 'forced') node.campaign = 'done';
  }

  #onReadConfirmed(
    node: ObservedNodeState,
    { read, index, term }: { readonly read: number; readonly index: number; readonly term: number | undefined },
  ): void {
    node.reads.onConfirm(read, { self: node.id, voting: node.voting });
    const committedIn = this.committed.termAt(index);
    assertInvariant(
      '21 a leader confirms reads once it has committed in its term',
      committedIn === term,
      () =>
        `node ${node.id} confirmed a read at ${index} in term ${term}, which was committed with term ${committedIn}`,
    );
  }

  /**
   * Returns the term of the entry at `index` on the leader of `term`, or undefined if it stepped down or compacted the
   * entry.
   */
  #leadersTermAt(term: number, index: number): number | undefined {
    const leader = this.elections.getLeader(term);
    const view = leader === undefined ? undefined : this.#nodes.get(leader.node);
    if (view === undefined || view.run !== leader?.run || view.leaderTerm !== term) return undefined;
    return view.log.termAt(index);
  }

  #node(id: NodeId): ObservedNodeState {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`invariant broken: node ${id} never started`);
    return node;
  }
}
