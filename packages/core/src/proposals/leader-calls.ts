import type { NodeId } from '@lockstep/contract/ids';
import { asksWaitingMax, leavingMs, transactionBytesMax } from '../limits.ts';
import type { AskRefusal, LeaderAnswer, LeaderAsk } from '../peers/leader-asks.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock, Timings } from '../clocks/timings.ts';

export type AskOutcome = LeaderAnswer | { readonly kind: 'unknown' };
type Done = (outcome: AskOutcome) => void;

interface Waiting {
  readonly ask: LeaderAsk;
  readonly done: Done;
  readonly deadlineMs: number;
  /** Latest refusal, which is returned if the deadline passes. */
  readonly refused: LeaderAnswer & { readonly kind: 'refused' };
}

/** A request sent to a leader, which may be this node. */
interface Given {
  readonly waiting: Waiting;
  readonly leader: NodeId;
  readonly deadlineMs: number;
}

export interface LeaderCallsOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly timings: Timings;
  /** Executes a request on the leader and calls `done` once. */
  readonly handle: (ask: LeaderAsk, done: (answer: LeaderAnswer) => void) => void;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly wake: () => void;
}

/** Refusals that had no effect and may succeed later or on the next leader. */
const worthAnotherTry: ReadonlySet<AskRefusal> = new Set(['no-leader', 'transferring', 'not-ready']);

const noLeader = { kind: 'refused', reason: 'no-leader', text: 'the cluster has no leader at the moment' } as const;

/**
 * Sends administrative requests to the leader. A request is retried only if it certainly had no effect, and the
 * recipient never forwards it. A lost response yields `unknown`, except that read-only requests are retried.
 */
export class LeaderCalls {
  readonly #options: LeaderCallsOptions;
  #waiting: Waiting[] = [];
  readonly #given = new Map<number, Given>();
  /** Self-removal requests whose response was lost. Any peer can still confirm the removal. */
  #leaving: { readonly done: Done; readonly deadlineMs: number }[] = [];
  #nextId: number;
  /** Node that last returned a retryable refusal. Retries to it wait for the next tick, to avoid a busy loop. */
  #refusedBy: NodeId | undefined;
  #isClosed = false;

  constructor(options: LeaderCallsOptions, firstId: number) {
    this.#options = options;
    this.#nextId = firstId;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Queues a request. Calls `done` once, within the leader wait and forward timeouts. */
  ask(ask: LeaderAsk, done: Done): void {
    if (this.#isClosed) return done(noLeader);
    if ('data' in ask && ask.data.length > transactionBytesMax)
      return done({ kind: 'refused', reason: 'too-large', text: 'the request to the leader is too large' });
    if (this.#waiting.length + this.#given.size + this.#leaving.length >= asksWaitingMax)
      return done({ kind: 'refused', reason: 'busy', text: 'too many requests wait for the leader' });
    const { clock, timings } = this.#options;
    this.#waiting.push({ ask, done, deadlineMs: clock.nowMs() + timings.leaderWaitMs, refused: noLeader });
    this.#options.wake();
  }

  receive(from: NodeId, id: number, ask: LeaderAsk): void {
    const respond = (given: LeaderAnswer): void => this.#options.send(from, { kind: 'answer', id, answer: given });
    if (this.#options.core.role !== 'leader') return respond(noLeader);
    this.#options.handle(ask, respond);
  }

  answered(from: NodeId, id: number, answer: LeaderAnswer): void {
    const given = this.#given.get(id);
    if (given === undefined || given.leader !== from) return;
    this.#given.delete(id);
    this.#settle(given.waiting, answer, from);
  }

  /** Handles a broken stream. Requests sent on it may or may not have been executed. */
  disconnected(node: NodeId): void {
    for (const [id, given] of this.#given) if (given.leader === node) this.#lose(id, given);
  }

  /** Sends queued requests to the leader. Call once per loop iteration. */
  drain(): void {
    if (this.#waiting.length === 0) return;
    const { leader } = this.#options.core;
    if (leader === 0 || leader === this.#refusedBy) return;
    for (const waiting of this.#takeAll()) this.#give(leader, waiting);
  }

  /** Fails requests that are past their deadline. Call once per tick. */
  expire(): void {
    this.#refusedBy = undefined;
    const nowMs = this.#options.clock.nowMs();
    for (const waiting of this.#takeAll()) {
      if (waiting.deadlineMs <= nowMs) waiting.done(waiting.refused);
      else this.#waiting.push(waiting);
    }
    for (const [id, given] of this.#given) if (given.deadlineMs <= nowMs) this.#lose(id, given);
    const late = this.#leaving.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#leaving = this.#leaving.filter((leaving) => !late.includes(leaving));
    for (const { done } of late) done({ kind: 'unknown' });
  }

  /** Completes pending self-removal requests, after the membership at `index` removed this node. */
  removed(index: number): void {
    const changed = { kind: 'changed', index } as const;
    for (const { done } of this.#leaving.splice(0)) done(changed);
    // Do not wait for the leader's response, which may never arrive after the removal.
    for (const [id, { waiting }] of this.#given) {
      if (!this.#isOwnRemoval(waiting.ask)) continue;
      this.#given.delete(id);
      waiting.done(changed);
    }
    for (const waiting of this.#takeAll()) {
      if (this.#isOwnRemoval(waiting.ask)) waiting.done(changed);
      else this.#waiting.push(waiting);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { done } of this.#leaving.splice(0)) done({ kind: 'unknown' });
    for (const waiting of this.#takeAll()) waiting.done(waiting.refused);
    for (const [id, { waiting }] of this.#given) {
      this.#given.delete(id);
      waiting.done({ kind: 'unknown' });
    }
  }

  #give(leader: NodeId, waiting: Waiting): void {
    const { id: from, clock, timings, send, handle } = this.#options;
    const { ask } = waiting;
    const id = this.#nextId++;
    this.#given.set(id, { waiting, leader, deadlineMs: clock.nowMs() + timings.forwardTimeoutMs });
    if (leader === from) handle(ask, (answer) => this.answered(from, id, answer));
    else send(leader, { kind: 'ask', from, id, ask });
  }

  #settle(waiting: Waiting, answer: LeaderAnswer, by: NodeId): void {
    if (answer.kind !== 'refused' || !worthAnotherTry.has(answer.reason) || this.#isClosed) return waiting.done(answer);
    this.#refusedBy = by;
    this.#waiting.push({ ...waiting, refused: answer });
  }

  #lose(id: number, { waiting }: Given): void {
    this.#given.delete(id);
    const { ask, done } = waiting;
    if (ask.kind === 'members' || ask.kind === 'autopilot') this.#waiting.push(waiting);
    else if (this.#isOwnRemoval(ask)) this.#leaving.push({ done, deadlineMs: this.#options.clock.nowMs() + leavingMs });
    else done({ kind: 'unknown' });
  }

  /** Returns whether removing this node is the only step. A removal notice cannot confirm other steps. */
  #isOwnRemoval(ask: LeaderAsk): boolean {
    if (ask.kind !== 'change') return false;
    const [step, ...others] = ask.change.steps;
    return others.length === 0 && step?.kind === 'remove' && step.node === this.#options.id;
  }

  #takeAll(): Waiting[] {
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }
}
