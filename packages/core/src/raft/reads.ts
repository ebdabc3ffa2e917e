import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { computeQuorumIndex, isVoter, tallyVotes, type Voters } from './quorum.ts';
import type { ReadIndexResult } from './types.ts';

/**
 * Maximum unconfirmed ReadIndex rounds that ask only a quorum.
 * A longer backlog suggests that one of its voters is slow, so further rounds ask all voters.
 */
const narrowReadRoundsMax = 2;

/** A batch of reads that is confirmed once a quorum acknowledges the heartbeat with sequence number `position`. */
interface ReadRound {
  readonly position: number;
  readonly index: LogIndex;
  readonly ids: readonly number[];
}

const none: readonly never[] = [];

/**
 * Tracks linearizable reads using ReadIndex (Raft thesis §6.4).
 *
 * Each heartbeat carries a sequence number (`position`). When a quorum acknowledges a heartbeat, all reads requested
 * before that heartbeat are confirmed. Heartbeats do not carry the callers' read IDs, because a stale reply could
 * confirm a reused ID (etcd #20418).
 *
 * A round usually asks only the quorum that confirmed the previous round. The choice of recipients affects only
 * latency, because `confirm` counts acknowledgements regardless of it.
 */
export class ReadIndexTracker {
  readonly #waitingMax: number;
  #waiting: number[] = [];
  #rounds: ReadRound[] = [];
  #waitingCount = 0;
  #position = 0;
  #acks = new Map<NodeId, LogIndex>();
  /** The peers whose acknowledgements arrived first, and so confirmed the latest confirmed round. */
  #fastestPeers: readonly NodeId[] = none;
  /** The peers that were sent the current sequence number. */
  #askedPeers: readonly NodeId[] = none;
  #isFullRoundDue = true;
  #confirmed: ReadIndexResult[] = [];
  #dropped: number[] = [];

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax;
  }

  /** The current heartbeat sequence number, which followers echo in their responses. */
  get position(): number {
    return this.#position;
  }

  /** Number of reads that are neither confirmed nor dropped. */
  get waitingCount(): number {
    return this.#waitingCount;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get hasResults(): boolean {
    return this.#confirmed.length > 0 || this.#dropped.length > 0;
  }

  /** Queues a read for the next round of heartbeats, or drops it if the queue is full. */
  enqueue(id: number): void {
    if (this.#waitingCount >= this.#waitingMax) {
      this.#dropped.push(id);
      return;
    }
    this.#waitingCount += 1;
    this.#waiting.push(id);
  }

  drop(id: number): void {
    this.#dropped.push(id);
  }

  /** Assigns all queued reads to the next heartbeat sequence number. The caller must then call `selectRecipients`. */
  beginRound(commit: LogIndex): void {
    this.#position += 1;
    this.#rounds.push({ position: this.#position, index: commit, ids: this.#waiting });
    this.#waiting = [];
  }

  /**
   * Returns the peers that must be sent a heartbeat for the round that has just begun. Learners are never among them.
   */
  selectRecipients(voters: Voters, self: NodeId): readonly NodeId[] {
    const fastest = this.#fastestPeers.filter((node) => isVoter(voters, node));
    const isNarrow =
      !this.#isFullRoundDue &&
      this.#rounds.length <= narrowReadRoundsMax &&
      tallyVotes(voters, (node) => node === self || fastest.includes(node)) === 'won';
    this.#isFullRoundDue = false;
    this.#askedPeers = isNarrow ? fastest : listOtherVoters(voters, self);
    return this.#askedPeers;
  }

  /**
   * Makes the next round ask all voters, which finds the fastest quorum again. Returns the voters that an unconfirmed
   * round has not asked; the caller must send them heartbeats.
   */
  widen(voters: Voters, self: NodeId): readonly NodeId[] {
    this.#isFullRoundDue = true;
    if (this.#rounds.length === 0) return none;
    const asked = this.#askedPeers;
    this.#askedPeers = listOtherVoters(voters, self);
    return this.#askedPeers.filter((node) => !asked.includes(node));
  }

  recordAck(node: NodeId, position: number): void {
    if (position > this.#position || position <= (this.#acks.get(node) ?? 0)) return;
    this.#acks.set(node, LogIndex(position));
  }

  /**
   * Confirms the reads whose heartbeat a quorum has acknowledged. The leader (`self`) always counts toward the quorum.
   */
  confirm(voters: Voters, self: NodeId): void {
    if (this.#rounds.length === 0) return;
    const position = LogIndex(this.#position);
    const confirmed = computeQuorumIndex(voters, (node) =>
      node === self ? position : (this.#acks.get(node) ?? LogIndex(0)),
    );
    let done = 0;
    for (const round of this.#rounds) {
      if (round.position > confirmed) break;
      for (const id of round.ids) this.#confirmed.push({ id, index: round.index });
      this.#waitingCount -= round.ids.length;
      done += 1;
    }
    if (done === 0) return;
    this.#rounds.splice(0, done);
    this.#fastestPeers = listOtherVoters(voters, self).filter((node) => (this.#acks.get(node) ?? 0) >= confirmed);
  }

  /** Drops all pending reads and resets the heartbeat sequence number after a change of term or leader. */
  reset(): void {
    for (const round of this.#rounds) for (const id of round.ids) this.#dropped.push(id);
    for (const id of this.#waiting) this.#dropped.push(id);
    this.#rounds = [];
    this.#waiting = [];
    this.#waitingCount = 0;
    this.#position = 0;
    this.#acks.clear();
    this.#isFullRoundDue = true;
  }

  takeConfirmed(): readonly ReadIndexResult[] {
    if (this.#confirmed.length === 0) return none;
    const confirmed = this.#confirmed;
    this.#confirmed = [];
    return confirmed;
  }

  takeDropped(): readonly number[] {
    if (this.#dropped.length === 0) return none;
    const dropped = this.#dropped;
    this.#dropped = [];
    return dropped;
  }
}

function listOtherVoters({ incoming, outgoing }: Voters, self: NodeId): readonly NodeId[] {
  return [...incoming, ...outgoing.filter((node) => !incoming.includes(node))].filter((node) => node !== self);
}
