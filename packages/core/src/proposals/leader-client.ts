import type { NodeId } from '@lockstep/contract/ids';
import { pendingAdminRequestsMax, transactionBytesMax } from '../limits.ts';
import type { LeaderRefusalReason, LeaderResponse, LeaderRequest } from '../peers/leader-messages.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { AppLayerRequestToMember } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

/**
 * How long a node waits for a peer to confirm that the node was removed from the cluster. Used when the leader's
 * response to the removal request is lost.
 */
const nodeRemovalConfirmationTimeoutMs = 5_000;

export type LeaderRequestOutcome = LeaderResponse | { readonly kind: 'unknown' };
type Done = (outcome: LeaderRequestOutcome) => void;

interface QueuedRequest {
  readonly request: LeaderRequest;
  readonly done: Done;
  readonly deadlineMs: number;
  /** The leader's most recent refusal of this request. It is returned to the caller if the deadline passes. */
  readonly refused: LeaderResponse & { readonly kind: 'refused' };
}

/** A request sent to a leader, which may be this node. */
interface InFlightRequest {
  readonly waiting: QueuedRequest;
  readonly leader: NodeId;
  readonly deadlineMs: number;
}

export interface LeaderClientOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  /** Executes a request on the leader and calls `done` once. */
  readonly handle: (request: LeaderRequest, done: (response: LeaderResponse) => void) => void;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly wake: () => void;
}

/** Errors after which a request can safely be retried, because it had no effect. */
const retryableReasons: ReadonlySet<LeaderRefusalReason> = new Set(['no-leader', 'transferring', 'not-ready']);

const noLeader = { kind: 'refused', reason: 'no-leader', text: 'the cluster has no leader at the moment' } as const;

/**
 * Sends administrative requests directly to the leader. Retries a request only if it is read-only or is known to have
 * had no effect. For other requests, a lost response yields the outcome `unknown`.
 */
export class LeaderClient {
  readonly #options: LeaderClientOptions;
  #waiting: QueuedRequest[] = [];
  readonly #inFlight = new Map<number, InFlightRequest>();
  /** Unanswered requests to remove this node from the cluster. They succeed if any peer later reports the removal. */
  #leaving: { readonly done: Done; readonly deadlineMs: number }[] = [];
  #nextId: number;
  /** Node that last returned a retryable refusal. Retries to it wait for the next tick, to avoid a busy loop. */
  #refusedBy: NodeId | undefined;
  #isClosed = false;

  constructor(options: LeaderClientOptions, firstId: number) {
    this.#options = options;
    this.#nextId = firstId;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Queues a request for the leader. Calls `done` exactly once, even if the request times out. */
  request(request: LeaderRequest, done: Done): void {
    if (this.#isClosed) return done(noLeader);
    if ('data' in request && request.data.length > transactionBytesMax)
      return done({ kind: 'refused', reason: 'too-large', text: 'the request to the leader is too large' });
    if (this.#waiting.length + this.#inFlight.size + this.#leaving.length >= pendingAdminRequestsMax)
      return done({ kind: 'refused', reason: 'busy', text: 'too many requests wait for the leader' });
    const { clock, timings } = this.#options;
    this.#waiting.push({ request, done, deadlineMs: clock.nowMs() + timings.leaderWaitMs, refused: noLeader });
    this.#options.wake();
  }

  /** Sends an opaque request to another member, without retrying. Calls `done` exactly once. */
  requestMember({ to, data, timeoutMs, isTlsOnly = false }: AppLayerRequestToMember, done: Done): void {
    if (this.#isClosed) return done({ kind: 'unknown' });
    if (data.length > transactionBytesMax)
      return done({ kind: 'refused', reason: 'too-large', text: 'the request to the member is too large' });
    if (this.#inFlight.size >= pendingAdminRequestsMax)
      return done({ kind: 'refused', reason: 'busy', text: 'too many requests wait for other members' });
    const kind = isTlsOnly ? 'tls-only' : 'member';
    const waiting = { request: { kind, data }, done, deadlineMs: 0, refused: noLeader } as const;
    this.#send(to, waiting, timeoutMs);
    this.#options.wake();
  }

  receive(from: NodeId, id: number, request: LeaderRequest): void {
    const respond = (sent: LeaderResponse): void =>
      this.#options.send(from, { kind: 'leader-response', id, answer: sent });
    if (!isForAnyMember(request) && this.#options.core.role !== 'leader') return respond(noLeader);
    this.#options.handle(request, respond);
  }

  handleResponse(from: NodeId, id: number, response: LeaderResponse): void {
    const sent = this.#inFlight.get(id);
    if (sent === undefined || sent.leader !== from) return;
    // A sender without the cluster's keys must not answer a request that was encrypted with them.
    if (response.kind === 'tls-only' && sent.waiting.request.kind !== 'tls-only') return;
    this.#inFlight.delete(id);
    this.#settle(sent.waiting, response, from);
  }

  /** Handles a lost connection to `node`. Requests sent to that node may or may not have been executed. */
  disconnected(node: NodeId): void {
    for (const [id, sent] of this.#inFlight) if (sent.leader === node) this.#handleLostResponse(id, sent);
  }

  /** Sends queued requests to the leader. Call once per loop iteration. */
  drain(): void {
    if (this.#waiting.length === 0) return;
    const { leader } = this.#options.core;
    if (leader === 0 || leader === this.#refusedBy) return;
    for (const waiting of this.#takeAll()) this.#send(leader, waiting);
  }

  /** Fails requests that are past their deadline. Call once per tick. */
  expire(): void {
    this.#refusedBy = undefined;
    const nowMs = this.#options.clock.nowMs();
    for (const waiting of this.#takeAll()) {
      if (waiting.deadlineMs <= nowMs) waiting.done(waiting.refused);
      else this.#waiting.push(waiting);
    }
    for (const [id, sent] of this.#inFlight) if (sent.deadlineMs <= nowMs) this.#handleLostResponse(id, sent);
    const late = this.#leaving.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#leaving = this.#leaving.filter((leaving) => !late.includes(leaving));
    for (const { done } of late) done({ kind: 'unknown' });
  }

  /** Completes pending requests to remove this node, now that the membership change at `index` has removed it. */
  removed(index: number): void {
    const changed = { kind: 'changed', index } as const;
    for (const { done } of this.#leaving.splice(0)) done(changed);
    // Complete in-flight requests to remove this node now. The leader's response may never reach a removed node.
    for (const [id, { waiting }] of this.#inFlight) {
      if (!this.#isOwnRemoval(waiting.request)) continue;
      this.#inFlight.delete(id);
      waiting.done(changed);
    }
    for (const waiting of this.#takeAll()) {
      if (this.#isOwnRemoval(waiting.request)) waiting.done(changed);
      else this.#waiting.push(waiting);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { done } of this.#leaving.splice(0)) done({ kind: 'unknown' });
    for (const waiting of this.#takeAll()) waiting.done(waiting.refused);
    for (const [id, { waiting }] of this.#inFlight) {
      this.#inFlight.delete(id);
      waiting.done({ kind: 'unknown' });
    }
  }

  #send(leader: NodeId, waiting: QueuedRequest, timeoutMs = this.#options.timings.forwardTimeoutMs): void {
    const { id: from, clock, send, handle } = this.#options;
    const { request } = waiting;
    const id = this.#nextId++;
    this.#inFlight.set(id, { waiting, leader, deadlineMs: clock.nowMs() + timeoutMs });
    if (leader === from) handle(request, (response) => this.handleResponse(from, id, response));
    else send(leader, { kind: 'leader-request', from, id, ask: request });
  }

  #settle(waiting: QueuedRequest, response: LeaderResponse, by: NodeId): void {
    if (isForAnyMember(waiting.request)) return waiting.done(response);
    if (response.kind !== 'refused' || !retryableReasons.has(response.reason) || this.#isClosed)
      return waiting.done(response);
    this.#refusedBy = by;
    this.#waiting.push({ ...waiting, refused: response });
  }

  #handleLostResponse(id: number, { waiting }: InFlightRequest): void {
    this.#inFlight.delete(id);
    const { request, done } = waiting;
    if (request.kind === 'members' || request.kind === 'autopilot') this.#waiting.push(waiting);
    else if (this.#isOwnRemoval(request))
      this.#leaving.push({ done, deadlineMs: this.#options.clock.nowMs() + nodeRemovalConfirmationTimeoutMs });
    else done({ kind: 'unknown' });
  }

  /** Returns whether the request removes this node and changes nothing else. */
  #isOwnRemoval(request: LeaderRequest): boolean {
    if (request.kind !== 'change') return false;
    const [step, ...others] = request.change.steps;
    return others.length === 0 && step?.kind === 'remove' && step.node === this.#options.id;
  }

  #takeAll(): QueuedRequest[] {
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }
}

function isForAnyMember({ kind }: LeaderRequest): boolean {
  return kind === 'member' || kind === 'tls-only';
}
