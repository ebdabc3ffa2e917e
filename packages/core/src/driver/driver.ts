import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { EntryApplier } from '../state/apply-feed.ts';
import { LogCompactor, defaultCompactionPolicy } from '../state/compaction.ts';
import { createRaftCore } from './create-raft-core.ts';
import { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import type { PeerMessageHandlers } from './dispatch.ts';
import { CampaignPolicy, type CampaignConditions } from './campaign-policy.ts';
import { type PersistedBatchResult, GroupCommit } from '../proposals/group-commit.ts';
import { LeaderRequestService } from '../proposals/leader-requests.ts';
import { LeaderReadiness } from './leadership.ts';
import { RaftLogTimestampSource } from '../clocks/log-time.ts';
import { MemberClockTracker } from '../clocks/member-clocks.ts';
import { buildBootstrapMembership } from '../members/bootstrap.ts';
import { MemberListAnnouncer } from '../members/member-list-announcer.ts';
import { AppliedMembershipTracker } from '../members/local-membership.ts';
import { describeInability, omitSealProblems } from '../members/node-problems.ts';
import { NodeProblemTracker } from '../members/problem-tracker.ts';
import type { PeerEvents, PeerMessage, PeerTransport } from '../peers/peers.ts';
import { collectRaftDriverCounters } from './node-load.ts';
import type { NodeStatusWithMetrics, NodeOptions } from '../node-options.ts';
import { PeerMessenger } from './peer-messenger.ts';
import { createSnapshotPuller } from '../snapshot/create-snapshot-puller.ts';
import { generateFirstRequestId, ProposalQueue } from '../proposals/proposals.ts';
import { createMembershipApplier } from './membership-applier.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import type { Entry, Message, Ready, SnapshotMeta } from '../raft/types.ts';
import { ReadIndexQueue } from '../proposals/reads.ts';
import { recoverStartupState } from './recover-start.ts';
import { RoleTracker } from './role-tracker.ts';
import { findLowestHold } from '../snapshot/outgoing-snapshots.ts';
import { SnapshotInstaller } from '../snapshot/snapshot-install.ts';
import { FollowerSnapshotProvider } from '../snapshot/snapshot-offers.ts';
import { defaultRaftTimings, type RaftTimings } from '../clocks/timings.ts';
import { StateCorruptionMonitor } from '../state/state-health-monitor.ts';
import { RaftDriverLoop } from './driver-loop.ts';

/**
 * Maximum batches of Raft output (`Ready`) processed per loop iteration, so that timers and sockets are not starved.
 */
const raftReadyBatchesPerLoopMax = 16;

/** Connects the pure Raft core to the log, the peers and the state machine. Created by `startNode`. */
export class Driver {
  readonly loop: RaftDriverLoop;
  readonly core: Raft;
  readonly feed: EntryApplier;
  readonly proposals: ProposalQueue;
  readonly reads: ReadIndexQueue;
  readonly compaction: LogCompactor;
  readonly leaderRequests: LeaderRequestService;
  readonly state: StateCorruptionMonitor;
  leaderContactMs: number | undefined;
  isReplicationStopped: () => boolean = () => false;
  readonly #options: NodeOptions;
  readonly #timings: RaftTimings;
  readonly #commits: GroupCommit;
  readonly membership: AppliedMembershipTracker;
  readonly #campaignPolicy = new CampaignPolicy(() => this.#getCampaignConditions());
  readonly clocks: MemberClockTracker;
  readonly #offers: FollowerSnapshotProvider;
  readonly #install: SnapshotInstaller;
  readonly #peers: PeerTransport;
  readonly #disk: DiskHealthMonitor;
  readonly problems: NodeProblemTracker;
  readonly #messenger: PeerMessenger;
  readonly #applyMembership: (entry: Entry) => void;
  readonly #roles: RoleTracker;
  readonly #receivers: PeerMessageHandlers;
  /** The pending write, if any, that resets the log to an installed snapshot. */
  #restoring: { readonly sequence: number; readonly index: LogIndex } | undefined;
  #committedEntries = 0;
  #messagesDropped = 0;

  constructor(options: NodeOptions) {
    const { id, clock, store, machine } = options;
    this.#options = options;
    this.#timings = { ...defaultRaftTimings, ...options.timings };
    const start = recoverStartupState(options.stored, machine, buildBootstrapMembership(options));
    const { stored, stateApplied: applied, applied: known } = start;
    this.loop = this.#newLoop();
    const enter = (run: () => void): void => this.loop.enter(run);
    this.#roles = new RoleTracker(options.log);
    this.core = createRaftCore(options, this.#timings, start, () => this.#campaignPolicy.isElectable());
    this.membership = new AppliedMembershipTracker({ ...options, stored, core: this.core });
    this.#commits = new GroupCommit(store, (durable) => enter(() => this.#handleDurable(durable)));
    if (start.firstWrite !== undefined) this.#commits.add(start.firstWrite, []);
    const onApplied = (entries: readonly Entry[]): void => this.compaction.applied(entries);
    this.feed = new EntryApplier({ store, machine, stored, applied, known, enter, onApplied });
    this.#messenger = this.#newPeerMessenger();
    this.problems = this.#newProblemTracker();
    this.clocks = this.#newClocks();
    this.#disk = this.#newDiskMonitor();
    const parts = {
      id,
      store,
      machine,
      clock,
      enter,
      core: this.core,
      feed: this.feed,
      memberships: this.membership.history,
      membership: () => this.membership.current,
      timings: this.#timings,
      leadership: this.#newLeaderReadiness(),
      time: new RaftLogTimestampSource(this.clocks, machine, clock),
      send: (to: NodeId, message: PeerMessage) => this.#messenger.outbox.add(to, message),
      wake: () => this.loop.wake(),
      acceptsRaftFrom: (peer: NodeId) => !this.#isFenced && this.#disk.isTrusted(peer),
      log: options.log,
      disk: this.#disk,
      problems: this.problems,
      hasProvenKeys: (peer: NodeId) => this.#messenger.hasProvenKeys(peer),
      onStateReplaced: (index: LogIndex) => this.compaction.stateReplaced(index),
    };
    this.proposals = new ProposalQueue(parts, generateFirstRequestId(options.random));
    this.reads = new ReadIndexQueue(parts, generateFirstRequestId(options.random));
    this.leaderRequests = new LeaderRequestService({ ...options, ...parts, proposals: this.proposals });
    this.#offers = new FollowerSnapshotProvider(parts);
    this.#install = new SnapshotInstaller({ ...parts, pull: createSnapshotPuller(options, this.loop) });
    this.compaction = new LogCompactor({
      ...options,
      ...parts,
      policy: options.compaction ?? defaultCompactionPolicy,
      floor: stored.snapshot.index,
      heldAt: () => findLowestHold([this.state.heldAt(), this.#offers.heldAt()]),
      isHoldRequired: () => this.state.isRefetching,
      onCompacted: (snapshot) => this.#compacted(snapshot),
    });
    this.state = new StateCorruptionMonitor({ ...parts, install: this.#install, floor: () => this.compaction.floor });
    this.#applyMembership = createMembershipApplier(this, this.#messenger, store);
    this.#receivers = this.#newReceivers();
    this.#peers = options.peers(this.#peerEvents());
  }

  begin(): void {
    if (this.quarantine !== undefined) return this.#stopParticipating();
    this.membership.connect(this.#peers, (index) => this.leaderRequests.calls.removed(index));
    this.feed.advance();
    this.loop.start();
  }

  async close(): Promise<void> {
    if (!this.loop.isStopped) {
      this.#stop();
      this.#messenger.flush('all');
    }
    await this.#peers.close();
    await this.#options.store.close();
  }

  transferLeader(to: NodeId | undefined): void {
    const target = to ?? this.problems.findSuccessor();
    if (this.core.role !== 'leader' || target === undefined) return;
    // A peer that was just unsealed can send a request before its next report.
    const problems = omitSealProblems(this.problems.list(target));
    if (describeInability(problems, 'campaign') === undefined) this.core.transferLeader(target);
  }

  get quarantine(): string | undefined {
    return this.#disk.quarantine.reason;
  }

  /**
   * Whether this node is forbidden to vote and acknowledge entries, because of its membership status, a disk rollback
   * or the promotion of its region.
   */
  get #isFenced(): boolean {
    return this.membership.isFenced || this.#disk.quarantine.isFenced || this.isReplicationStopped();
  }

  status(): NodeStatusWithMetrics {
    const { id, store } = this.#options;
    return {
      raft: this.core.status(),
      id,
      members: this.membership.current.memberList?.members ?? [],
      membershipStatus: this.membership.membershipStatus,
      membership: this.membership.current,
      log: store.stats(),
      electionsStarted: this.#roles.electionsStarted,
      leadershipsLost: this.#roles.leadershipsLost,
      committedEntries: this.#committedEntries,
      messagesDropped: this.#messagesDropped + this.#messenger.inbox.dropped,
      forgeries: this.#messenger.forgeries.count,
      snapshotsTaken: this.#offers.takenCount,
      snapshotsInstalled: this.#install.installedCount,
      ...this.#disk.status(),
      ...collectRaftDriverCounters(this),
      clockOffsetMs: this.clocks.offsetMs,
      clusterHealth: this.leaderRequests.clusterHealth,
    };
  }

  #newLoop(): RaftDriverLoop {
    return new RaftDriverLoop({
      clock: this.#options.clock,
      tickMs: this.#timings.tickMs,
      schedule: this.#options.schedule ?? ((turn) => void setImmediate(turn)),
      turn: (isTick) => this.#turn(isTick),
      isIdle: () => this.#isIdle(),
      onError: (error) => {
        this.#stop();
        this.#options.onFatal(error);
      },
    });
  }

  #peerEvents(): PeerEvents {
    return {
      onMessages: (from, messages) => {
        this.leaderRequests.recordContact(from);
        this.#messenger.receive(from, messages);
      },
      onDisconnected: (from) => this.loop.enter(() => this.#disconnected(from)),
      onIncarnation: (node, incarnation) =>
        this.loop.enter(() => this.leaderRequests.observeIncarnation(node, incarnation)),
      onRefused: (by, refusal, proof) => this.loop.enter(() => this.membership.fencing.receive(by, refusal, proof)),
      proveRefusal: (to, refusal) => this.membership.fencing.prove(to, refusal),
      getEpochProof: () => this.membership.epochFencing.proof,
      onEpochProof: (at, proof) => this.loop.enter(() => this.membership.epochFencing.receive(at, proof)),
      greeting: (to) =>
        this.quarantine === undefined ? [...this.#disk.greeting(), ...this.#messenger.greeting(to)] : [],
    };
  }

  #newPeerMessenger(): PeerMessenger {
    return new PeerMessenger({
      ...this.#options,
      core: () => this.core,
      membership: () => this.membership.current,
      peers: () => this.#peers,
      receivers: () => this.#receivers,
      reports: () => this.#disk,
      enter: (run) => this.loop.enter(run),
    });
  }

  #newReceivers(): PeerMessageHandlers {
    const { proposals, reads, state, leaderRequests, membership } = this;
    const raft = (from: NodeId, message: Message): void => this.#receiveRaft(from, message);
    const onPeerRequest = (from: NodeId): void => this.#transferIfSealed(from);
    const introductions = new MemberListAnnouncer({
      id: this.#options.id,
      membership: () => membership.current,
      send: (to, message) => this.#messenger.outbox.add(to, message),
    });
    const parts = { proposals, reads, state, leaderRequests, membership, introductions };
    const hasProvenKeys = (from: NodeId): boolean => this.#messenger.hasProvenKeys(from);
    return { raft, onPeerRequest, hasProvenKeys, ...parts, clocks: this.clocks, disk: this.#disk };
  }

  #newClocks(): MemberClockTracker {
    const { id, clock, machine, log } = this.#options;
    return new MemberClockTracker({
      id,
      core: this.core,
      clock,
      machine,
      membership: () => this.membership.current,
      send: (to, message) => this.#messenger.outbox.add(to, message),
      problems: this.problems,
      log,
    });
  }

  #newLeaderReadiness(): LeaderReadiness {
    const isTimeKnown = (): boolean => this.clocks.isKnown();
    return new LeaderReadiness(this.core, { appliedIndex: () => this.feed.applied, isTimeKnown });
  }

  #newProblemTracker(): NodeProblemTracker {
    return new NodeProblemTracker({
      ...this.#options,
      core: this.core,
      disk: () => this.#disk,
      isFenced: () => this.#isFenced,
      isCorrupt: () => this.state.isRefetching,
      isInstalling: () => this.#install.isInstalling,
      keyProofs: this.#messenger,
    });
  }

  #newDiskMonitor(): DiskHealthMonitor {
    return new DiskHealthMonitor({
      node: this.#options,
      problems: this.problems,
      core: this.core,
      timings: this.#timings,
      memberships: this.membership.history,
      send: (to, message) => this.#messenger.outbox.add(to, message),
      verifyClaim: (claimant) => this.#messenger.verifyClaim(claimant),
      stopParticipating: () => this.#stopParticipating(),
    });
  }

  /**
   * Runs one loop iteration: drains requests, ticks, processes `Ready` output, starts the next write and sends
   * messages.
   */
  #turn(isTick: boolean): void {
    this.membership.fencing.verifyPending();
    this.membership.epochFencing.update();
    this.#messenger.inbox.empty();
    this.#install.deliver();
    this.clocks.maybePoll();
    this.reads.drain();
    this.leaderRequests.calls.drain();
    if (isTick) this.#tick();
    this.proposals.drain();
    let rounds = this.#drainReady();
    // Applying entries may have queued new proposals. Process them now, so that they join this batch of outgoing
    // messages.
    this.proposals.drain();
    rounds += this.#drainReady();
    this.#commits.start(isTick);
    this.#messenger.flush(isTick ? 'all' : 'urgent');
    // Schedule another iteration only if this one made progress and work remains. Otherwise wait for the next input or
    // tick.
    if (rounds > 0 && this.#hasWork()) this.loop.wake();
  }

  #hasWork(): boolean {
    const isWaiting = this.proposals.waitingCount > 0 || this.reads.hasWaiting || this.leaderRequests.calls.hasWaiting;
    return isWaiting || this.core.hasReady();
  }

  /** Only a leader without peers can be idle, because heartbeats and election timeouts count ticks. */
  #isIdle(): boolean {
    if (this.core.role !== 'leader' || listMemberIds(this.membership.current).length > 1) return false;
    return !this.#hasWork() && this.feed.applied === this.core.lastIndex && this.#commits.isEmpty && this.#disk.isIdle;
  }

  #tick(): void {
    this.clocks.tick();
    this.#disk.tick();
    if (!this.#isFenced) this.core.tick(this.loop.tickPeriods);
    this.leaderRequests.expire();
    this.proposals.expire();
    this.reads.expire();
    this.#offers.expire();
    this.state.tick();
    this.compaction.maybeCompact();
  }

  #drainReady(): number {
    let rounds = 0;
    for (; rounds < raftReadyBatchesPerLoopMax && this.core.hasReady(); rounds++) this.#handleReady(this.core.ready());
    return rounds;
  }

  #handleReady(ready: Ready): void {
    this.#roles.observe(ready);
    if (ready.leader !== 0) this.#campaignPolicy.leaderSeen();
    this.#disk.writing(ready.persist);
    this.#sendAll(ready.messages);
    this.#sendAll(this.#commits.add(ready.persist, ready.messagesAfterPersist));
    if (ready.persist?.snapshot !== undefined) this.#logReset(ready.persist.sequence, ready.persist.snapshot);
    this.#handleCommitted(ready.committed);
    for (const read of ready.reads) this.reads.confirmed(read);
    for (const id of ready.readsDropped) this.reads.dropped(id);
    for (const { id, ...range } of ready.fetches)
      this.#options.store.read(range, (entries) => this.loop.enter(() => this.core.entriesFetched(id, entries)));
    for (const { to, minIndex } of ready.snapshotsWanted) this.#offers.request(to, minIndex);
  }

  #handleCommitted(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const unsaved: LogIndex[] = [];
    for (const entry of entries) {
      if (entry.type !== 'membership') continue;
      this.#applyMembership(entry);
      unsaved.push(entry.index);
    }
    this.#committedEntries += entries.length;
    // A follower learns of a commit from a heartbeat or an append, whose reply the leader's clients are waiting for.
    this.feed.committed(entries, unsaved, this.core.role === 'leader' ? 'now' : 'next-turn');
    this.core.appliedTo(last.index);
  }

  #logReset(sequence: number, snapshot: SnapshotMeta): void {
    this.#options.log('snapshot-installed', { index: snapshot.index, term: snapshot.term });
    this.#restoring = { sequence, index: snapshot.index };
    this.feed.logReset(snapshot.index, snapshot.term);
    this.compaction.logReset(snapshot.index);
    this.membership.reset(snapshot.index, snapshot.membership);
  }

  #handleDurable({ sequence, messages }: PersistedBatchResult): void {
    // Notify the Raft core that the write is durable. Skip the startup recovery write (sequence 0), which the core did
    // not request.
    if (sequence > 0) this.core.persisted(sequence);
    this.#disk.written(sequence);
    if (this.#restoring !== undefined && sequence >= this.#restoring.sequence) {
      this.core.appliedTo(this.#restoring.index);
      this.#restoring = undefined;
    }
    this.#sendAll(messages);
  }

  #compacted(snapshot: SnapshotMeta): void {
    this.core.compacted(snapshot);
    this.feed.compacted(snapshot.index);
    this.membership.history.pruneBefore(snapshot.index);
  }

  #receiveRaft(from: NodeId, message: Message): void {
    if (message.type === 'heartbeat') this.leaderContactMs = this.#options.clock.nowMs();
    if (this.#isFenced || !this.#disk.admits(from, message)) {
      this.#messagesDropped++;
      return;
    }
    this.#messenger.outbox.recordReceived(from, message);
    this.reads.recordReceived(from, message);
    if (message.type === 'snapshot') this.#install.handleOffer(message);
    else this.core.step(message);
    if (message.type === 'heartbeat-reply') this.#offers.handleHeartbeatReply(from);
  }

  #stopParticipating(): void {
    this.#messenger.outbox.clear();
    this.#stop();
    void this.#peers.close();
  }

  /**
   * Transfers leadership to peer `to` if this node is a sealed leader. The peer has just forwarded a client request, so
   * it must be unsealed.
   */
  #transferIfSealed(to: NodeId): void {
    if (this.core.role === 'leader' && this.#options.machine.encoder() === undefined) this.transferLeader(to);
  }

  #disconnected(from: NodeId): void {
    this.#messenger.disconnected(from);
    this.core.reportUnreachable(from);
    this.#offers.disconnected(from);
    this.leaderRequests.calls.disconnected(from);
    this.proposals.disconnected(from);
    this.reads.disconnected(from);
  }

  #sendAll(messages: readonly Message[]): void {
    for (const message of messages) {
      // Stop sending heartbeats and appends while the local disk is hung, so that the followers elect a new leader.
      if (this.#disk.isHung && (message.type === 'heartbeat' || message.type === 'append')) continue;
      if (message.to === this.#options.id) this.core.step(message);
      else this.#messenger.outbox.add(message.to, { kind: 'raft', message });
    }
  }

  #getCampaignConditions(): CampaignConditions {
    const isMember = this.membership.membershipStatus === 'member';
    return { problems: this.problems.listOwn(), isLogEmpty: this.core.lastIndex === 0, isMember };
  }

  #stop(): void {
    this.loop.stop();
    this.#install.close();
    this.leaderRequests.calls.close();
    this.proposals.close();
    this.reads.close();
  }
}
