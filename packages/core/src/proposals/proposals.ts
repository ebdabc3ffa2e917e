import { assert } from '@lockstep/contract/errors';
import { LogIndex, type NodeId, Term } from '@lockstep/contract/ids';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import type { LeaderReadiness } from '../driver/leadership.ts';
import { queuedProposalsMax, transactionBytesMax } from '../limits.ts';
import type { RaftLogTimestampSource } from '../clocks/log-time.ts';
import type { LeaderRefusalReason, LeaderResponse } from '../peers/leader-messages.ts';
import type { PeerMessage, RequestRefusalReason } from '../peers/peers.ts';
import type { ProposeOptions, ProposeOutcome, StateMachine } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { ProposeResult } from '../raft/types.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import { CommitDelay } from './commit-delay.ts';

/**
 * Maximum size of a Raft log entry before encryption. An entry of this size fits in one network frame and syncs to disk
 * in under 20 ms.
 */
const entryPlaintextBytesMax = 2 * 1024 * 1024;
/** Maximum size of a control entry that the leader proposes. That of a restore carries up to 3.75 MiB of blocks. */
const controlEntryBytesMax = 3.875 * 1024 * 1024;
/** Maximum transactions per entry. Their proposers limit the cost of applying them. */
const transactionsPerEntryMax = 1024;
/** Maximum total size of queued transactions. It is small because they are held in memory as plaintext. */
const queuedProposalBytesMax = 32 * 1024 * 1024;
/** Maximum forwarded transactions awaiting the leader's response. Matches the leader's queue limit. */
const pendingForwardedProposalsMax = 16_384;

type Done = (outcome: ProposeOutcome) => void;
type PeerOutcome = Extract<PeerMessage, { kind: 'proposed' }>['outcome'];

/** A queued transaction from this node, or a batch that a peer forwarded. A batch is never split across log entries. */
type QueuedProposal = { readonly bytes: number; readonly deadlineMs: number } & (
  | {
      readonly from: 'here';
      readonly transaction: Uint8Array;
      readonly done: Done;
      readonly onlyInTerm: Term | undefined;
    }
  | { readonly from: 'peer'; readonly node: NodeId; readonly id: number; readonly transactions: readonly Uint8Array[] }
);
type LocalProposal = Extract<QueuedProposal, { from: 'here' }>;

interface Forwarded {
  readonly leader: NodeId;
  readonly sent: readonly LocalProposal[];
  readonly deadlineMs: number;
}

export interface ProposalQueueOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly machine: StateMachine;
  readonly leadership: LeaderReadiness;
  readonly time: RaftLogTimestampSource;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly wake: () => void;
  readonly disk: Pick<DiskHealthMonitor, 'isExhausted' | 'isStalled' | 'refusesWrites'>;
}

/**
 * Queues transactions and sends them directly to the leader. In each loop iteration, the leader combines its queued
 * transactions into one log entry, unless it waits for more (`CommitDelay`). The outcome `refused` guarantees that a
 * transaction was not appended.
 */
export class ProposalQueue {
  readonly #options: ProposalQueueOptions;
  readonly #delay: CommitDelay;
  #waiting: QueuedProposal[] = [];
  #waitingCount = 0;
  #waitingBytes = 0;
  #forwarded = new Map<number, Forwarded>();
  #forwardedCount = 0;
  /** Next request id. It starts at a random value, so that a response from before a restart matches no new request. */
  #nextId: number;
  /**
   * Commit index at the time that Raft last rejected a proposal. The proposal is not retried until the commit index
   * advances or the next tick occurs, because each attempt has to encrypt the entry again.
   */
  #commitAtLastDrop: LogIndex | undefined;
  /**
   * Node that most recently refused a proposal because it could not act as leader. Proposals to it are retried only on
   * the next tick, to avoid a busy loop.
   */
  #refusedBy: NodeId | undefined;
  #isClosed = false;
  /** Number of callers of `hold` that have not released it. The leader appends no transactions until it is 0. */
  #holds = 0;
  unknownCount = 0;
  forwardedTotal = 0;

  constructor(options: ProposalQueueOptions, firstId: number) {
    this.#options = options;
    this.#nextId = firstId;
    this.#delay = new CommitDelay(options.clock, options.wake);
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** Queues a transaction. See `Consensus.propose`. */
  propose(transaction: Uint8Array, done: Done, options?: ProposeOptions): void {
    if (options?.allowedWhenDiskFull !== true && this.#options.disk.refusesWrites) return done(refused('disk-full'));
    if (transaction.length > transactionBytesMax) return done(refused('too-large'));
    if (this.#isClosed) return done(refused('no-leader'));
    if (!this.#hasRoom(1, transaction.length)) return done(refused('busy'));
    const deadlineMs = this.#options.clock.nowMs() + this.#options.timings.leaderWaitMs;
    const onlyInTerm = options?.onlyInTerm;
    this.#push({ from: 'here', transaction, done, onlyInTerm, bytes: transaction.length, deadlineMs });
    this.#options.wake();
  }

  /**
   * Appends an unencrypted log entry for a cluster-level operation. This node must be the leader, but may be sealed.
   */
  appendControl(data: Uint8Array, done: (response: LeaderResponse) => void): void {
    const refuse = (reason: LeaderRefusalReason, text: string): void => done({ kind: 'refused', reason, text });
    if (data.length > controlEntryBytesMax) return refuse('too-large', 'a control entry is too large');
    if (this.#options.disk.isExhausted) return refuse('disk-full', 'the disk of the leader is full');
    const proposed = this.#options.core.propose([data], 'control');
    this.#options.wake();
    if (proposed.kind === 'appended')
      return done({ kind: 'appended', index: proposed.firstIndex, term: proposed.term });
    if (proposed.reason === 'uncommitted-limit') return refuse('busy', 'the leader has too many uncommitted entries');
    return refuse('no-leader', 'this node is not accepting proposals');
  }

  /**
   * Queues transactions that a peer forwarded, or refuses them immediately. A new leader holds them until it has
   * committed its first entry.
   */
  receive(node: NodeId, id: number, transactions: readonly Uint8Array[]): void {
    const bytes = transactions.reduce((sum, transaction) => sum + transaction.length, 0);
    const fits = bytes <= entryPlaintextBytesMax && transactions.length <= transactionsPerEntryMax;
    if (!fits || transactions.some((transaction) => transaction.length > transactionBytesMax)) {
      this.#respond(node, id, { kind: 'refused', reason: 'too-large' });
    } else if (!this.#options.leadership.isLeader()) {
      this.#respond(node, id, { kind: 'refused', reason: 'no-leader' });
    } else if (!this.#hasRoom(transactions.length, bytes)) {
      this.#respond(node, id, { kind: 'refused', reason: 'busy' });
    } else if (transactions.length > 0) {
      const deadlineMs = this.#options.clock.nowMs() + this.#options.timings.leaderWaitMs;
      this.#push({ from: 'peer', node, id, transactions, bytes, deadlineMs });
    }
  }

  /** See `ConsensusNode.holdTransactions`. */
  hold(): Disposable {
    this.#holds++;
    return {
      [Symbol.dispose]: () => {
        this.#holds--;
        this.#options.wake();
      },
    };
  }

  /** Handles the leader's response to a forwarded batch. */
  handleResponse(id: number, outcome: PeerOutcome): void {
    const forwarded = this.#takeForwarded(id);
    if (forwarded === undefined) return;
    if (outcome.kind === 'appended') {
      const { index, term, firstOrdinal } = outcome;
      for (const [position, local] of forwarded.sent.entries())
        local.done(appended(index, term, firstOrdinal + position));
    } else if (outcome.reason === 'no-leader' || outcome.reason === 'sealed') {
      // The batch was not appended, so requeue it with its original deadline.
      this.#refusedBy = forwarded.leader;
      for (const local of forwarded.sent) this.#push(local);
    } else {
      for (const local of forwarded.sent) local.done(refused(outcome.reason));
    }
  }

  /** Reports an unknown outcome for transactions forwarded on a broken stream. */
  disconnected(node: NodeId): void {
    for (const [id, forwarded] of this.#forwarded) if (forwarded.leader === node) this.#failAsUnknown(id);
  }

  /** Appends queued transactions or forwards them to the leader. Called in every loop iteration. */
  drain(): void {
    const { core, disk, machine, leadership, id } = this.#options;
    if (leadership.isLeader()) this.#delay.observeCommit(core.commit);
    else this.#delay.reset();
    if (this.#waiting.length === 0) return;
    this.#refuseMisdirected();
    if (this.#waiting.length === 0) return;
    if (leadership.isLeader()) {
      if (disk.isExhausted) return this.#refuseAll('disk-full');
      // Append nothing while the disk is stalled, because new entries would only wait behind the stalled write.
      if (disk.isStalled) return;
      if (machine.encoder() === undefined) return this.#refuseAll('sealed');
      if (leadership.isReady() && this.#holds === 0) this.#append();
      return;
    }
    const { leader } = core;
    const hasRemoteLeader = leader !== 0 && leader !== id;
    if (hasRemoteLeader && leader !== this.#refusedBy) this.#forward(leader);
  }

  /** Fails proposals that are past their deadline. Call once per tick. */
  expire(): void {
    const nowMs = this.#options.clock.nowMs();
    this.#commitAtLastDrop = undefined;
    this.#refusedBy = undefined;
    if (this.#waiting.some((waiting) => waiting.deadlineMs <= nowMs)) {
      const reason = this.#options.leadership.isLeader() ? 'busy' : 'no-leader';
      for (const waiting of this.#takeAll()) {
        if (waiting.deadlineMs <= nowMs) this.#refuse(waiting, reason);
        else this.#push(waiting);
      }
    }
    for (const [id, forwarded] of this.#forwarded) if (forwarded.deadlineMs <= nowMs) this.#failAsUnknown(id);
  }

  close(): void {
    this.#isClosed = true;
    this.#delay.reset();
    this.#refuseAll('no-leader');
    for (const id of this.#forwarded.keys()) this.#failAsUnknown(id);
  }

  #append(): void {
    const { core, machine, time } = this.#options;
    const encoder = machine.encoder();
    if (encoder === undefined || core.commit === this.#commitAtLastDrop) return;
    if (this.#shouldWait()) return;
    const taken = this.#takeForEntry();
    const transactions = taken.flatMap((waiting) =>
      waiting.from === 'here' ? [waiting.transaction] : waiting.transactions,
    );
    const position = { index: LogIndex(core.lastIndex + 1), term: core.term };
    const proposed = core.propose([encoder.encode(position, time.now(), transactions)], 'transactions');
    if (proposed.kind === 'dropped') return this.#requeue(taken, proposed);
    assert(
      proposed.firstIndex === position.index && proposed.term === position.term,
      'an entry was appended at a different position than it was encrypted for',
    );
    this.#delay.recordEntry(position.index, transactions.length, this.#waitingCount);
    this.#reportPositions(taken, position);
    if (this.#waiting.length > 0) this.#options.wake();
  }

  #shouldWait(): boolean {
    const first = this.#waiting[0];
    if (first === undefined || this.#waitingBytes >= entryPlaintextBytesMax) return false;
    return this.#delay.shouldWait(this.#waitingCount, first.deadlineMs - this.#options.timings.leaderWaitMs);
  }

  #reportPositions(
    taken: readonly QueuedProposal[],
    position: { readonly index: LogIndex; readonly term: Term },
  ): void {
    let ordinal = 0;
    for (const waiting of taken) {
      if (waiting.from === 'here') {
        waiting.done(appended(position.index, position.term, ordinal));
        ordinal++;
      } else {
        this.#respond(waiting.node, waiting.id, { kind: 'appended', ...position, firstOrdinal: ordinal });
        ordinal += waiting.transactions.length;
      }
    }
  }

  #requeue(taken: readonly QueuedProposal[], dropped: Extract<ProposeResult, { kind: 'dropped' }>): void {
    const later = this.#takeAll();
    for (const waiting of [...taken, ...later]) this.#push(waiting);
    // Fail the proposals if this node is no longer a member. Otherwise keep them queued for a retry.
    if (dropped.reason === 'not-member') this.#refuseAll('no-leader');
    else this.#commitAtLastDrop = this.#options.core.commit;
  }

  #forward(leader: NodeId): void {
    const { id: from, clock, timings, send } = this.#options;
    while (this.#waiting.length > 0 && this.#forwardedCount < pendingForwardedProposalsMax) {
      const sent = this.#takeForEntry().filter((waiting): waiting is LocalProposal => waiting.from === 'here');
      const id = this.#nextId++;
      this.#forwarded.set(id, { leader, sent, deadlineMs: clock.nowMs() + timings.forwardTimeoutMs });
      this.#forwardedCount += sent.length;
      this.forwardedTotal += sent.length;
      send(leader, { kind: 'propose', from, id, transactions: sent.map((local) => local.transaction) });
    }
  }

  #failAsUnknown(id: number): void {
    const forwarded = this.#takeForwarded(id);
    for (const local of forwarded?.sent ?? []) {
      this.unknownCount++;
      local.done({ kind: 'unknown' });
    }
  }

  #takeForwarded(id: number): Forwarded | undefined {
    const forwarded = this.#forwarded.get(id);
    if (forwarded === undefined) return undefined;
    this.#forwarded.delete(id);
    this.#forwardedCount -= forwarded.sent.length;
    return forwarded;
  }

  /** Dequeues as many proposals as fit in one entry. */
  #takeForEntry(): QueuedProposal[] {
    let bytes = 0;
    let transactions = 0;
    let items = 0;
    for (const waiting of this.#waiting) {
      bytes += waiting.bytes;
      transactions += countTransactions(waiting);
      if (items > 0 && (bytes > entryPlaintextBytesMax || transactions > transactionsPerEntryMax)) break;
      items++;
    }
    const taken = this.#waiting.splice(0, items);
    this.#subtractFromTotals(taken);
    return taken;
  }

  #takeAll(): QueuedProposal[] {
    const all = this.#waiting;
    this.#waiting = [];
    this.#subtractFromTotals(all);
    return all;
  }

  #subtractFromTotals(taken: readonly QueuedProposal[]): void {
    for (const waiting of taken) {
      this.#waitingCount -= countTransactions(waiting);
      this.#waitingBytes -= waiting.bytes;
    }
  }

  #push(waiting: QueuedProposal): void {
    this.#waiting.push(waiting);
    this.#waitingCount += countTransactions(waiting);
    this.#waitingBytes += waiting.bytes;
  }

  #hasRoom(count: number, bytes: number): boolean {
    return this.#waitingCount + count <= queuedProposalsMax && this.#waitingBytes + bytes <= queuedProposalBytesMax;
  }

  #refuseAll(reason: RequestRefusalReason): void {
    for (const waiting of this.#takeAll()) this.#refuse(waiting, reason);
  }

  /** Refuses the proposals that this node may neither append nor forward. */
  #refuseMisdirected(): void {
    const { core, leadership } = this.#options;
    const isLeader = leadership.isLeader();
    const isMisdirected = (waiting: QueuedProposal): boolean => {
      if (waiting.from === 'peer') return !isLeader;
      return waiting.onlyInTerm !== undefined && (!isLeader || waiting.onlyInTerm !== core.term);
    };
    if (!this.#waiting.some(isMisdirected)) return;
    for (const waiting of this.#takeAll()) {
      if (isMisdirected(waiting)) this.#refuse(waiting, 'no-leader');
      else this.#push(waiting);
    }
  }

  #refuse(waiting: QueuedProposal, reason: RequestRefusalReason): void {
    if (waiting.from === 'here') waiting.done(refused(reason));
    else this.#respond(waiting.node, waiting.id, { kind: 'refused', reason });
  }

  #respond(node: NodeId, id: number, outcome: PeerOutcome): void {
    this.#options.send(node, { kind: 'proposed', id, outcome });
  }
}

function countTransactions(waiting: QueuedProposal): number {
  return waiting.from === 'here' ? 1 : waiting.transactions.length;
}

function refused(reason: RequestRefusalReason): ProposeOutcome {
  return { kind: 'refused', reason };
}

function appended(index: number, term: number, ordinal: number): ProposeOutcome {
  return { kind: 'appended', index: LogIndex(index), term: Term(term), ordinal };
}

/** Returns a random initial request id, so that a response from before a restart matches no new request. */
export function generateFirstRequestId(random: (below: number) => number): number {
  return random(2 ** 30) * 2 ** 20 + 1;
}
