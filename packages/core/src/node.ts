import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { ApplyFeed } from './state/apply-feed.ts';
import { Compaction, defaultCompaction } from './state/compaction.ts';
import { coreOf } from './driver/core-of.ts';
import { DiskCare } from './disk/disk-care.ts';
import type { Receivers } from './driver/dispatch.ts';
import { Electability, type Fitness } from './driver/electability.ts';
import { type Durable, GroupCommit } from './proposals/group-commit.ts';
import { LeaderRequests } from './proposals/leader-requests.ts';
import { Leadership } from './driver/leadership.ts';
import { readyRoundsMax } from './limits.ts';
import { LogTime } from './clocks/log-time.ts';
import { MemberClocks } from './clocks/member-clocks.ts';
import { foundingMembership } from './members/founding.ts';
import { Introductions } from './members/introductions.ts';
import { OwnMembership } from './members/own-membership.ts';
import type { PeerEvents, PeerMessage, Peers } from './peers/peers.ts';
import { countsOf, loadOf } from './driver/node-load.ts';
import type { ConsensusNode, DriverStatus, NodeOptions } from './node-options.ts';
import { PeerTalk } from './driver/peer-talk.ts';
import { pullsInLoop } from './snapshot/pulls-in-loop.ts';
import { firstRequestId, Proposals } from './proposals/proposals.ts';
import { decodeMembershipChange } from './raft/membership-codec.ts';
import type { Raft } from './raft/raft.ts';
import type { Entry, Message, Ready, SnapshotMeta } from './raft/types.ts';
import { Reads } from './proposals/reads.ts';
import { recoverStart } from './driver/recover-start.ts';
import { RoleWatch } from './driver/role-watch.ts';
import { SnapshotInstall } from './snapshot/snapshot-install.ts';
import { SnapshotOffers } from './snapshot/snapshot-offers.ts';
import { defaultTimings, type Timings } from './clocks/timings.ts';
import { StateCare } from './state/state-care.ts';
import { TurnLoop } from './driver/turn-loop.ts';

export type { ConsensusNode, DriverStatus, NodeOptions } from './node-options.ts';

/**
 * Starts a consensus node: the driver loop around the pure Raft core. Messages, write completions, timers and requests
 * are queued. Each iteration feeds them to the core and then processes its `Ready` output.
 *
 * @throws {LockstepError} `damaged` if the log and the state machine are inconsistent.
 */
export function startNode(options: NodeOptions): ConsensusNode {
  const node = new Driver(options);
  node.begin();
  return {
    propose: (transaction, done, flags) => node.proposals.propose(transaction, done, flags?.allowedWhenDiskFull),
    readIndex: (done) => node.reads.readIndex(done),
    stateSynced: (index) => node.compaction.synced(index),
    status: () => node.status(),
    load: () => loadOf(node),
    quarantine: () => node.quarantine,
    standing: () => node.membership.standing,
    compactNow: () => node.compaction.compactNow(),
    ...node.leaderRequests.port,
    refetchState: () => node.loop.enter(() => node.state.refetch()),
    close: () => node.close(),
    resumeApply: () => node.loop.enter(() => node.feed.resume()),
    campaign: () => node.loop.enter(() => node.core.campaign()),
    transferLeader: (to) => node.loop.enter(() => node.transferLeader(to)),
    termAt: (index) => node.feed.knownTermAt(index),
  };
}

class Driver {
  readonly loop: TurnLoop;
  readonly core: Raft;
  readonly feed: ApplyFeed;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly compaction: Compaction;
  readonly leaderRequests: LeaderRequests;
  readonly state: StateCare;
  readonly #options: NodeOptions;
  readonly #timings: Timings;
  readonly #commits: GroupCommit;
  readonly membership: OwnMembership;
  readonly #electability: Electability;
  readonly #clocks: MemberClocks;
  readonly #offers: SnapshotOffers;
  readonly #install: SnapshotInstall;
  readonly #peers: Peers;
  readonly #disk: DiskCare;
  readonly #talk: PeerTalk;
  readonly #roles: RoleWatch;
  readonly #receivers: Receivers;
  /** A restored snapshot's batch that is not durable yet. */
  #restoring: { readonly sequence: number; readonly index: LogIndex } | undefined;
  #committedEntries = 0;
  #messagesDropped = 0;

  constructor(options: NodeOptions) {
    const { id, clock, store, machine } = options;
    this.#options = options;
    this.#timings = { ...defaultTimings, ...options.timings };
    const start = recoverStart(options.stored, machine, foundingMembership(options));
    const { stored, stateApplied: applied, applied: known } = start;
    this.loop = this.#newLoop();
    const enter = (run: () => void): void => this.loop.enter(run);
    this.#roles = new RoleWatch(options.log);
    this.#electability = new Electability(() => this.#fitness());
    this.core = coreOf(options, this.#timings, start, () => this.#electability.isElectable());
    this.membership = new OwnMembership({ ...options, stored, core: this.core });
    this.#commits = new GroupCommit(store, (durable) => enter(() => this.#durable(durable)));
    if (start.firstWrite !== undefined) this.#commits.add(start.firstWrite, []);
    const onApplied = (entries: readonly Entry[]): void => this.compaction.applied(entries);
    this.feed = new ApplyFeed({ store, machine, stored, applied, known, enter, onApplied });
    this.#talk = this.#newPeerTalk();
    this.#clocks = this.#newClocks();
    this.#disk = this.#newDiskCare();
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
      leadership: new Leadership(this.core, {
        appliedIndex: () => this.feed.applied,
        isTimeKnown: () => this.#clocks.isKnown(),
      }),
      time: new LogTime(
        () => this.#clocks.nowMs(),
        () => machine.lastTimeMs(),
      ),
      send: (to: NodeId, message: PeerMessage) => this.#talk.outbox.add(to, message),
      wake: () => this.loop.wake(),
      log: options.log,
      disk: this.#disk,
      onStateReplaced: (index: LogIndex) => this.compaction.stateReplaced(index),
    };
    this.proposals = new Proposals(parts, firstRequestId(options.random));
    this.reads = new Reads(parts, firstRequestId(options.random));
    this.leaderRequests = new LeaderRequests({ ...options, ...parts, proposals: this.proposals });
    this.#offers = new SnapshotOffers(parts);
    this.#install = new SnapshotInstall({ ...parts, pull: pullsInLoop(options, this.loop) });
    this.compaction = new Compaction({
      ...parts,
      policy: options.compaction ?? defaultCompaction,
      floor: stored.snapshot.index,
      heldAt: () => this.state.heldAt() ?? this.#offers.heldAt(),
      onCompacted: (snapshot) => this.#compacted(snapshot),
    });
    this.state = new StateCare({ ...parts, install: this.#install, floor: () => this.compaction.floor });
    this.#receivers = this.#newReceivers();
    this.#peers = options.peers(this.#peerEvents());
  }

  begin(): void {
    if (this.quarantine !== undefined) return this.#takeNoPart();
    this.membership.connect(this.#peers, (index) => this.leaderRequests.calls.removed(index));
    this.feed.advance();
    this.loop.start();
  }

  async close(): Promise<void> {
    if (!this.loop.isStopped) {
      this.#stop();
      this.#talk.flush('all');
    }
    await this.#peers.close();
    await this.#options.store.close();
  }

  transferLeader(to: NodeId | undefined): void {
    const target = to ?? this.#disk.successor();
    if (this.core.role === 'leader' && target !== undefined) this.core.transferLeader(target);
  }

  get quarantine(): string | undefined {
    return this.#disk.quarantine.why;
  }

  /** Whether the node is barred from voting and acknowledging, by its membership status or a disk rollback. */
  get #isSilenced(): boolean {
    return this.membership.isSilenced || this.#disk.quarantine.isSilenced;
  }

  status(): DriverStatus {
    const { id, store } = this.#options;
    return {
      raft: this.core.status(),
      id,
      members: this.membership.current.roster?.members ?? [],
      standing: this.membership.standing,
      membership: this.membership.current,
      log: store.stats(),
      electionsStarted: this.#roles.electionsStarted,
      committedEntries: this.#committedEntries,
      messagesDropped: this.#messagesDropped + this.#talk.inbox.dropped,
      forgeries: this.#talk.forgeries.count,
      snapshotsTaken: this.#offers.takenCount,
      snapshotsInstalled: this.#install.installedCount,
      ...this.#disk.status(),
      ...countsOf(this),
      clockOffMs: this.#clocks.offMs,
      clusterHealth: this.leaderRequests.clusterHealth,
    };
  }

  #newLoop(): TurnLoop {
    return new TurnLoop({
      clock: this.#options.clock,
      tickMs: this.#timings.tickMs,
      schedule: this.#options.schedule ?? ((turn) => void setImmediate(turn)),
      turn: (isTick) => this.#turn(isTick),
      onError: (error) => {
        this.#stop();
        this.#options.onFatal(error);
      },
    });
  }

  #peerEvents(): PeerEvents {
    return {
      onMessages: (from, messages) => {
        this.leaderRequests.heard(from);
        this.#talk.arrived(from, messages);
      },
      onDisconnected: (from) => this.loop.enter(() => this.#disconnected(from)),
      onIncarnation: (node, incarnation) => this.loop.enter(() => this.leaderRequests.shown(node, incarnation)),
      onRefused: (by, refusal, proof) => this.loop.enter(() => this.membership.fencing.receive(by, refusal, proof)),
      proveRefusal: (to, refusal) => this.membership.fencing.prove(to, refusal),
      greeting: (to) => (this.quarantine === undefined ? [...this.#disk.greeting(), ...this.#talk.greeting(to)] : []),
    };
  }

  #newPeerTalk(): PeerTalk {
    return new PeerTalk({
      ...this.#options,
      core: () => this.core,
      members: () => this.membership.current.roster?.members ?? [],
      peers: () => this.#peers,
      receivers: () => this.#receivers,
      reports: () => this.#disk,
      enter: (run) => this.loop.enter(run),
    });
  }

  #newReceivers(): Receivers {
    const { proposals, reads, state, leaderRequests, membership } = this;
    const raft = (from: NodeId, message: Message): void => this.#receiveRaft(from, message);
    const asked = (from: NodeId): void => this.#handOverIfSealed(from);
    const introductions = new Introductions({
      id: this.#options.id,
      membership: () => membership.current,
      send: (to, message) => this.#talk.outbox.add(to, message),
    });
    const parts = { proposals, reads, state, leaderRequests, membership, introductions };
    const hasShownKeys = (from: NodeId): boolean => this.#talk.hasShownKeys(from);
    return { raft, asked, hasShownKeys, ...parts, clocks: this.#clocks, disk: this.#disk };
  }

  #newClocks(): MemberClocks {
    const { id, clock, log } = this.#options;
    return new MemberClocks({
      id,
      core: this.core,
      clock,
      membership: () => this.membership.current,
      send: (to, message) => this.#talk.outbox.add(to, message),
      handOver: (to) => this.transferLeader(to),
      log,
    });
  }

  #newDiskCare(): DiskCare {
    return new DiskCare({
      node: this.#options,
      core: this.core,
      timings: this.#timings,
      memberships: this.membership.history,
      send: (to, message) => this.#talk.outbox.add(to, message),
      weigh: (accuser) => this.#talk.weigh(accuser),
      takeNoPart: () => this.#takeNoPart(),
    });
  }

  /**
   * Runs one loop iteration: drains requests, ticks, processes `Ready` output, starts the next write and sends
   * messages.
   */
  #turn(isTick: boolean): void {
    this.membership.fencing.verifyPending();
    this.#talk.inbox.empty();
    this.#install.deliver();
    this.#clocks.maybeAsk();
    this.reads.drain();
    this.leaderRequests.calls.drain();
    if (isTick) this.#tick();
    this.proposals.drain();
    let rounds = this.#drainReady();
    // Applying entries may have triggered new proposals. Send them in the same frames.
    this.proposals.drain();
    rounds += this.#drainReady();
    this.#commits.start(isTick);
    this.#talk.flush(isTick ? 'all' : 'news');
    // Run again only if progress may have unblocked pending work. Otherwise wait for the next input or tick.
    const isWaiting = this.proposals.waitingCount > 0 || this.reads.hasWaiting || this.leaderRequests.calls.hasWaiting;
    if (rounds > 0 && (isWaiting || this.core.hasReady())) this.loop.wake();
  }

  #tick(): void {
    this.#disk.tick();
    if (!this.#isSilenced) this.core.tick();
    this.leaderRequests.expire();
    this.proposals.expire();
    this.reads.expire();
    this.#offers.expire();
    this.state.tick();
    this.compaction.maybeCompact();
  }

  #drainReady(): number {
    let rounds = 0;
    for (; rounds < readyRoundsMax && this.core.hasReady(); rounds++) this.#do(this.core.ready());
    return rounds;
  }

  #do(ready: Ready): void {
    this.#roles.note(ready);
    if (ready.leader !== 0) this.#electability.leaderSeen();
    this.#disk.writing(ready.persist);
    this.#postAll(ready.messages);
    this.#postAll(this.#commits.add(ready.persist, ready.messagesAfterPersist));
    if (ready.persist?.snapshot !== undefined) this.#logReset(ready.persist.sequence, ready.persist.snapshot);
    this.#committed(ready.committed);
    for (const read of ready.reads) this.reads.confirmed(read);
    for (const id of ready.readsDropped) this.reads.dropped(id);
    for (const { id, ...range } of ready.fetches)
      this.#options.store.read(range, (entries) => this.loop.enter(() => this.core.entriesFetched(id, entries)));
    for (const { to, minIndex } of ready.snapshotsWanted) this.#offers.wanted(to, minIndex);
  }

  #committed(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const unsaved: LogIndex[] = [];
    for (const entry of entries) {
      if (entry.type !== 'membership') continue;
      this.#applyMembership(entry);
      unsaved.push(entry.index);
    }
    this.#committedEntries += entries.length;
    this.feed.committed(entries, unsaved);
    this.core.appliedTo(last.index);
  }

  /** Applies a committed membership change, even while sealed. The state machine waits until the change is durable. */
  #applyMembership(entry: Entry): void {
    const { index } = entry;
    const membership = this.core.applyMembership(decodeMembershipChange(entry.data), index);
    this.leaderRequests.applied(entry, membership);
    // Flush first, so that a removed node receives its final messages before it is disconnected.
    this.#talk.flush('all');
    this.membership.changed(index, membership);
    this.#options.store.saveMembership(membership, index, () => this.loop.enter(() => this.#saved(index)));
  }

  #saved(index: LogIndex): void {
    this.feed.saved(index);
    this.leaderRequests.saved(index);
  }

  #logReset(sequence: number, snapshot: SnapshotMeta): void {
    this.#options.log('snapshot-installed', { index: snapshot.index, term: snapshot.term });
    this.#restoring = { sequence, index: snapshot.index };
    this.feed.logReset(snapshot.index, snapshot.term);
    this.compaction.logReset(snapshot.index);
    this.membership.reset(snapshot.index, snapshot.membership);
  }

  #durable({ sequence, messages }: Durable): void {
    // Sequence 0 is the startup recovery write, which the core did not request.
    if (sequence > 0) this.core.persisted(sequence);
    this.#disk.written(sequence);
    if (this.#restoring !== undefined && sequence >= this.#restoring.sequence) {
      this.core.appliedTo(this.#restoring.index);
      this.#restoring = undefined;
    }
    this.#postAll(messages);
  }

  #compacted(snapshot: SnapshotMeta): void {
    this.core.compacted(snapshot);
    this.feed.compacted(snapshot.index);
    this.membership.history.forgetBefore(snapshot.index);
  }

  #receiveRaft(from: NodeId, message: Message): void {
    if (this.#isSilenced || !this.#disk.admits(from, message)) {
      this.#messagesDropped++;
      return;
    }
    this.#talk.outbox.heard(from, message);
    if (message.type === 'snapshot') this.#install.offered(message);
    else this.core.step(message);
    if (message.type === 'heartbeat-reply') this.#offers.answeredBy(from);
  }

  #takeNoPart(): void {
    this.#talk.outbox.clear();
    this.#stop();
    void this.#peers.close();
  }

  /** Transfers leadership from a sealed leader to a peer that forwarded a client request and is therefore unsealed. */
  #handOverIfSealed(to: NodeId): void {
    if (this.core.role === 'leader' && this.#options.machine.encoder() === undefined) this.core.transferLeader(to);
  }

  #disconnected(from: NodeId): void {
    this.#talk.disconnected(from);
    this.core.reportUnreachable(from);
    this.#offers.disconnected(from);
    this.leaderRequests.calls.disconnected(from);
    this.proposals.disconnected(from);
    this.reads.disconnected(from);
  }

  #postAll(messages: readonly Message[]): void {
    for (const message of messages) {
      // Suppress heartbeats and appends during a disk stall, so that followers elect a new leader.
      if (this.#disk.isStalled && (message.type === 'heartbeat' || message.type === 'append')) continue;
      if (message.to === this.#options.id) this.core.step(message);
      else this.#talk.outbox.add(message.to, { kind: 'raft', message });
    }
  }

  #fitness(): Fitness {
    return {
      isSealed: this.#options.machine.encoder() === undefined,
      isLogEmpty: this.core.lastIndex === 0,
      isDiskStalled: this.#disk.isStalled,
      isDiskFit: this.#disk.isFit,
      isInstalling: this.#install.isUnderWay || this.state.isRefetching,
      isMember: this.membership.standing === 'member',
    };
  }

  #stop(): void {
    this.loop.stop();
    this.#install.close();
    this.leaderRequests.calls.close();
    this.proposals.close();
    this.reads.close();
  }
}
