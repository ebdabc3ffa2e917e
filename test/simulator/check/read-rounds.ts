import type { NodeId } from '@lockstep/contract/ids';
import type { Message } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';
import type { VotingConfig } from './membership-model.ts';
import { hasQuorum } from './quorums.ts';

/**
 * Checks that a node confirms a read only after a quorum acknowledges a heartbeat sent after the request. Uses an event
 * counter as a logical clock.
 */
export class ReadIndexChecker {
  #now = 0;
  #term = 0;
  readonly #requestedAt = new Map<number, number>();
  /** Maps each heartbeat round of the current term to the logical time at which it was first sent. */
  readonly #sent = new Map<number, number>();
  /** Send time of the latest heartbeat that each peer acknowledged. */
  readonly #acknowledged = new Map<NodeId, number>();

  /** Records a ReadIndex request. */
  onRequest(id: number): void {
    this.#requestedAt.set(id, this.#now++);
  }

  onSend(message: Message): void {
    if (message.type !== 'heartbeat') return;
    this.#enterTerm(message.term);
    if (!this.#sent.has(message.readPosition)) this.#sent.set(message.readPosition, this.#now++);
  }

  onReceive(message: Message): void {
    if (message.type !== 'heartbeat-reply' || message.term !== this.#term) return;
    const sent = this.#sent.get(message.readPosition);
    if (sent === undefined) return;
    this.#acknowledged.set(message.from, Math.max(sent, this.#acknowledged.get(message.from) ?? 0));
  }

  /** Asserts that a read confirmed by the core was acknowledged by a quorum. */
  onConfirm(id: number, leader: { readonly self: NodeId; readonly voting: VotingConfig }): void {
    const requestedAt = this.#requestedAt.get(id);
    this.#requestedAt.delete(id);
    assertInvariant(
      '21 only requested reads are confirmed',
      requestedAt !== undefined,
      () => `read ${id} on node ${leader.self}`,
    );
    const hasAcknowledged = (voter: NodeId): boolean =>
      voter === leader.self || (this.#acknowledged.get(voter) ?? -1) > (requestedAt ?? 0);
    assertInvariant(
      '21 a quorum acknowledged the leader after the read was requested',
      hasQuorum(leader.voting, hasAcknowledged),
      () =>
        `read ${id} on node ${leader.self}, term ${this.#term}: acknowledged by ${[...this.#acknowledged.keys()].filter(hasAcknowledged).join(', ')}`,
    );
  }

  onDrop(id: number): void {
    this.#requestedAt.delete(id);
  }

  #enterTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#sent.clear();
    this.#acknowledged.clear();
  }
}
