import type { NodeId } from '@lockstep/contract/ids';
import type { Message } from '@lockstep/core/raft/types';
import { insist } from '../violation.ts';
import type { Voting } from './membership-model.ts';
import { hasQuorum } from './quorums.ts';

/**
 * Checks that a node confirms a read only after a quorum acknowledges a heartbeat sent after the request. Uses an event
 * counter as a logical clock.
 */
export class ReadRounds {
  #now = 0;
  #term = 0;
  readonly #takenUp = new Map<number, number>();
  /** Logical time at which each read position was first sent in a heartbeat of this term. */
  readonly #sent = new Map<number, number>();
  /** Send time of the latest heartbeat that each peer acknowledged. */
  readonly #heard = new Map<NodeId, number>();

  /** Records a ReadIndex request. */
  asked(id: number): void {
    this.#takenUp.set(id, this.#now++);
  }

  sent(message: Message): void {
    if (message.type !== 'heartbeat') return;
    this.#inTerm(message.term);
    if (!this.#sent.has(message.readPosition)) this.#sent.set(message.readPosition, this.#now++);
  }

  received(message: Message): void {
    if (message.type !== 'heartbeat-reply' || message.term !== this.#term) return;
    const sent = this.#sent.get(message.readPosition);
    if (sent === undefined) return;
    this.#heard.set(message.from, Math.max(sent, this.#heard.get(message.from) ?? 0));
  }

  /** Asserts that a read confirmed by the core was acknowledged by a quorum. */
  confirmed(id: number, by: { readonly self: NodeId; readonly voting: Voting }): void {
    const takenUp = this.#takenUp.get(id);
    this.#takenUp.delete(id);
    insist('21 only requested reads are confirmed', takenUp !== undefined, () => `read ${id} on node ${by.self}`);
    const hasHeard = (voter: NodeId): boolean => voter === by.self || (this.#heard.get(voter) ?? -1) > (takenUp ?? 0);
    insist(
      '21 a quorum acknowledged the leader after the read was requested',
      hasQuorum(by.voting, hasHeard),
      () =>
        `read ${id} on node ${by.self}, term ${this.#term}: acknowledged by ${[...this.#heard.keys()].filter(hasHeard).join(', ')}`,
    );
  }

  dropped(id: number): void {
    this.#takenUp.delete(id);
  }

  #inTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#sent.clear();
    this.#heard.clear();
  }
}
