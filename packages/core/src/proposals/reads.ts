import { LogIndex, type NodeId, type Term } from '@lockstep/contract/ids';
import type { LeaderReadiness } from '../driver/leadership.ts';
import type { RaftLogTimestampSource } from '../clocks/log-time.ts';
import type { PeerMessage, RequestRefusalReason } from '../peers/peers.ts';
import type { LeaderRead, ReadOutcome, StateMachine } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { Message, ReadIndexResult } from '../raft/types.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

/** Maximum number of reads waiting for a Raft read index. Set higher than the API's limit on concurrent requests. */
const readsWaitingMax = 65_536;
/** Maximum in-flight ReadIndex rounds per node. More rounds would add heartbeats without reducing latency. */
const readIndexRoundsInFlightMax = 4;
/** Maximum number of followers' read requests that a new leader queues until it commits its first entry. */
const queuedFollowerReadsMax = 1024;
/**
 * Heartbeat intervals without a quorum's replies after which `peek` returns nothing. Safety does not depend on it. It
 * lets an isolated leader refuse writes, instead of appending entries whose outcome it cannot learn.
 */
const silentHeartbeatsMax = 2;

type PeerOutcome = Extract<PeerMessage, { kind: 'read-index-reply' }>['outcome'];

interface Read {
  readonly done: (outcome: ReadOutcome) => void;
  readonly deadlineMs: number;
}

interface PeerRead {
  readonly node: NodeId;
  readonly id: number;
  readonly deadlineMs: number;
}

/**
 * An in-flight ReadIndex request shared by a batch of reads. On the leader, the request goes to the local Raft core. On
 * a follower, it goes to the leader.
 */
type Round =
  | { readonly with: 'core'; readonly reads: readonly Read[]; readonly peerReads: readonly PeerRead[] }
  | { readonly with: 'leader'; readonly leader: NodeId; readonly reads: readonly Read[]; readonly resendMs: number };

export interface ReadIndexQueueOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly machine: StateMachine;
  readonly leadership: LeaderReadiness;
  readonly time: RaftLogTimestampSource;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly wake: () => void;
  /** Returns whether this node accepts a peer's Raft messages. Otherwise the two nodes must not count as a quorum. */
  readonly acceptsRaftFrom: (peer: NodeId) => boolean;
}

/**
 * Implements linearizable reads with ReadIndex (Ongaro's thesis §6.4). Reads are batched, but a read never joins a
 * request that was already sent. Each retry uses a new request ID, so that late responses are ignored (etcd #20418).
 */
export class ReadIndexQueue {
  readonly #options: ReadIndexQueueOptions;
  #waiting: Read[] = [];
  #peerWaiting: PeerRead[] = [];
  readonly #rounds = new Map<number, Round>();
  #readsInFlight = 0;
  /** Next request id. It starts at a random value, so that a response from before a restart matches no new request. */
  #nextId: number;
  #refusedBy: NodeId | undefined;
  /**
   * The term of each peer's latest heartbeat or append on its current connection. The term of a request must not
   * come from an earlier connection, which an attacker with the leader's TLS key may have made.
   */
  readonly #leaderTerms = new Map<NodeId, Term>();
  /** When each connected follower last replied to this node's heartbeat or append. */
  readonly #repliedMs = new Map<NodeId, number>();
  /** Whether the leader has dropped reads, for example during a leadership transfer. Reset on each tick. */
  #isDeclined = false;
  #isClosed = false;

  constructor(options: ReadIndexQueueOptions, firstId: number) {
    this.#options = options;
    this.#nextId = firstId;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0 || this.#peerWaiting.length > 0;
  }

  readIndex(done: (outcome: ReadOutcome) => void): void {
    if (this.#isClosed) return done(refused('no-leader'));
    if (this.#waiting.length + this.#readsInFlight >= readsWaitingMax) return done(refused('busy'));
    this.#waiting.push({ done, deadlineMs: this.#options.clock.nowMs() + this.#options.timings.readDeadlineMs });
    this.#options.wake();
  }

  /** See `Consensus.peekRead`. */
  peek(applied: LogIndex, allowsUnconfirmed: boolean): LeaderRead | undefined {
    const { core, leadership, time } = this.#options;
    if (this.#isClosed || applied < core.commit) return undefined;
    const isOnlyVoter = core.findReadIndex(() => false) !== undefined;
    if (!isOnlyVoter && !(allowsUnconfirmed && this.#hasRecentQuorum())) return undefined;
    if (!leadership.isReady()) return undefined;
    return { ...time.read(), unconfirmedTerm: isOnlyVoter ? undefined : core.term };
  }

  /** Handles a follower's ReadIndex request. Unless it has this node's term, a round of heartbeats confirms it. */
  receive(node: NodeId, id: number, term: Term): void {
    if (!this.#options.leadership.isLeader()) return this.#respond(node, id, { kind: 'refused', reason: 'no-leader' });
    const { core, leadership, time, acceptsRaftFrom } = this.#options;
    const index = leadership.isReady() && acceptsRaftFrom(node) ? core.confirmFollowerRead(node, term) : undefined;
    if (index !== undefined) return this.#respond(node, id, { kind: 'confirmed', index, ...time.read() });
    if (this.#peerWaiting.length >= queuedFollowerReadsMax) {
      return this.#respond(node, id, { kind: 'refused', reason: 'busy' });
    }
    const deadlineMs = this.#options.clock.nowMs() + this.#options.timings.readDeadlineMs;
    this.#peerWaiting.push({ node, id, deadlineMs });
  }

  /** Completes a batch of reads whose read index a quorum has confirmed. */
  confirmed({ id, index }: ReadIndexResult): void {
    // A clock step or a rewind during the round has discarded the clock readings, so the batch must wait for new ones.
    if (!this.#options.leadership.isReady()) return this.dropped(id);
    const round = this.#takeRound(id);
    if (round?.with !== 'core') return;
    const outcome = { kind: 'confirmed', index, ...this.#options.time.read() } as const;
    for (const read of round.reads) read.done(outcome);
    for (const peer of round.peerReads) this.#respond(peer.node, peer.id, outcome);
  }

  /** Requeues a batch of reads that this node cannot confirm at the moment. */
  dropped(id: number): void {
    const round = this.#takeRound(id);
    if (round?.with !== 'core') return;
    this.#isDeclined = this.#options.leadership.isLeader();
    this.#waiting.push(...round.reads);
    this.#peerWaiting.push(...round.peerReads);
  }

  /** Handles the leader's response to a ReadIndex request. */
  handleResponse(id: number, outcome: PeerOutcome): void {
    const round = this.#takeRound(id);
    if (round?.with !== 'leader') return;
    if (outcome.kind === 'confirmed') {
      const index = LogIndex(outcome.index);
      for (const read of round.reads) read.done({ ...outcome, index });
    } else if (outcome.reason === 'no-leader' || outcome.reason === 'sealed') {
      this.#refusedBy = round.leader;
      this.#waiting.push(...round.reads);
    } else {
      for (const read of round.reads) read.done(refused(outcome.reason));
    }
  }

  /** Records an incoming Raft message. */
  recordReceived(from: NodeId, { type, term }: Message): void {
    if (type === 'heartbeat' || type === 'append') this.#leaderTerms.set(from, term);
    if (type === 'heartbeat-reply' || type === 'append-reply') this.#repliedMs.set(from, this.#options.clock.nowMs());
  }

  disconnected(node: NodeId): void {
    this.#leaderTerms.delete(node);
    this.#repliedMs.delete(node);
    for (const [id, round] of this.#rounds) {
      if (round.with === 'leader' && round.leader === node) this.#requeue(id);
    }
  }

  /** Starts one ReadIndex request for all queued reads. Call once per loop iteration. */
  drain(): void {
    if (this.#waiting.length === 0 && this.#peerWaiting.length === 0) return;
    const { core, leadership, machine, acceptsRaftFrom } = this.#options;
    if (leadership.isLeader()) {
      if (leadership.isReady()) this.#beginWithCore();
      // A sealed leader refuses reads. It needs the last log entry's timestamp to build a response, but cannot decrypt
      // that entry.
      else if (machine.encoder() === undefined) this.#refuseAll('sealed');
      return;
    }
    for (const peer of this.#peerWaiting.splice(0))
      this.#respond(peer.node, peer.id, { kind: 'refused', reason: 'no-leader' });
    const { leader } = core;
    // The leader counts the request as this node's acknowledgement of its term; see `Raft.confirmFollowerRead`.
    if (this.#leaderTerms.get(leader) === core.term && leader !== this.#refusedBy && acceptsRaftFrom(leader))
      this.#beginWithLeader(leader);
  }

  /** Retries unanswered ReadIndex requests and fails expired reads. Call once per tick. */
  expire(): void {
    const nowMs = this.#options.clock.nowMs();
    this.#refusedBy = undefined;
    this.#isDeclined = false;
    for (const [id, round] of this.#rounds) {
      if (round.with === 'leader' && round.resendMs <= nowMs) this.#requeue(id);
    }
    const isExpired = (read: { readonly deadlineMs: number }): boolean => read.deadlineMs <= nowMs;
    if (this.#waiting.some(isExpired)) {
      const expired = this.#waiting.filter(isExpired);
      this.#waiting = this.#waiting.filter((read) => !isExpired(read));
      for (const read of expired) read.done(refused('no-leader'));
    }
    // Drop expired reads from peers without responding. Those peers have already timed out or retried.
    if (this.#peerWaiting.some(isExpired)) this.#peerWaiting = this.#peerWaiting.filter((peer) => !isExpired(peer));
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#rounds.keys()) this.#requeue(id);
    this.#refuseAll('no-leader');
  }

  #hasRecentQuorum(): boolean {
    const { core, clock, timings } = this.#options;
    const oldestMs = clock.nowMs() - silentHeartbeatsMax * timings.heartbeatTicks * timings.tickMs;
    return core.findReadIndex((peer) => (this.#repliedMs.get(peer) ?? -Infinity) >= oldestMs) !== undefined;
  }

  #beginWithCore(): void {
    if (this.#isDeclined || this.#countRounds('core') >= readIndexRoundsInFlightMax) return;
    const id = this.#nextId++;
    this.#begin(id, { with: 'core', reads: this.#waiting, peerReads: this.#peerWaiting });
    this.#waiting = [];
    this.#peerWaiting = [];
    this.#options.core.readIndex(id);
  }

  #beginWithLeader(leader: NodeId): void {
    if (this.#waiting.length === 0 || this.#countRounds('leader') >= readIndexRoundsInFlightMax) return;
    const { core, clock, timings, send, id: from } = this.#options;
    const id = this.#nextId++;
    this.#begin(id, { with: 'leader', leader, reads: this.#waiting, resendMs: clock.nowMs() + timings.readResendMs });
    this.#waiting = [];
    send(leader, { kind: 'read-index', from, id, term: core.term });
  }

  #begin(id: number, round: Round): void {
    this.#rounds.set(id, round);
    this.#readsInFlight += round.reads.length;
  }

  #requeue(id: number): void {
    const round = this.#takeRound(id);
    if (round !== undefined) this.#waiting.push(...round.reads);
  }

  #takeRound(id: number): Round | undefined {
    const round = this.#rounds.get(id);
    if (round === undefined) return undefined;
    this.#rounds.delete(id);
    this.#readsInFlight -= round.reads.length;
    return round;
  }

  #countRounds(where: Round['with']): number {
    let count = 0;
    for (const round of this.#rounds.values()) if (round.with === where) count++;
    return count;
  }

  #refuseAll(reason: RequestRefusalReason): void {
    for (const read of this.#waiting.splice(0)) read.done(refused(reason));
    for (const peer of this.#peerWaiting.splice(0)) this.#respond(peer.node, peer.id, { kind: 'refused', reason });
  }

  #respond(node: NodeId, id: number, outcome: PeerOutcome): void {
    this.#options.send(node, { kind: 'read-index-reply', id, outcome });
  }
}

function refused(reason: RequestRefusalReason): ReadOutcome {
  return { kind: 'refused', reason };
}
