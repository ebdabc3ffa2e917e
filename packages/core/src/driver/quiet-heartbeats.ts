import type { NodeId } from '@lockstep/contract/ids';
import { heartbeatsWithheldMax } from '../limits.ts';
import type { Message } from '../raft/types.ts';

/** Replication activity with one peer in one term. */
interface Line {
  readonly term: number;
  /** Whether entries were sent since the last heartbeat was due. `isAcknowledged` covers the same interval. */
  isSent: boolean;
  isAnswered: boolean;
  acknowledged: number;
  /** The newest read position that the peer has echoed. */
  echoed: number;
  withheld: number;
}

/**
 * Suppresses heartbeats to a peer that received and acknowledged entries in the last heartbeat interval. The heartbeat
 * response would only make the leader resend in-flight entries. ReadIndex heartbeats are always sent, and consecutive
 * suppressions are limited. Raft treats a suppressed heartbeat as lost.
 */
export class QuietHeartbeats {
  readonly #lines = new Map<NodeId, Line>();

  /** Records an outgoing message and returns false if it is a redundant heartbeat. */
  isWanted(to: NodeId, message: Message): boolean {
    if (message.type === 'append' && message.entries.length > 0) this.#line(to, message.term).isSent = true;
    if (message.type !== 'heartbeat') return true;
    const line = this.#line(to, message.term);
    const isKnown = line.isSent && line.isAnswered && message.readPosition <= line.echoed;
    line.isSent = false;
    line.isAnswered = false;
    line.withheld = isKnown && line.withheld < heartbeatsWithheldMax ? line.withheld + 1 : 0;
    return line.withheld === 0;
  }

  heard(from: NodeId, message: Message): void {
    const line = this.#lines.get(from);
    if (line === undefined || line.term !== message.term) return;
    if (message.type === 'heartbeat-reply') line.echoed = Math.max(line.echoed, message.readPosition);
    if (message.type !== 'append-reply' || message.rejected || message.index <= line.acknowledged) return;
    line.acknowledged = message.index;
    line.isAnswered = true;
  }

  disconnected(from: NodeId): void {
    this.#lines.delete(from);
  }

  #line(node: NodeId, term: number): Line {
    const known = this.#lines.get(node);
    if (known?.term === term) return known;
    // Starting `echoed` at -1 ensures that the first heartbeat is sent.
    const line = { term, isSent: false, isAnswered: false, acknowledged: 0, echoed: -1, withheld: 0 };
    this.#lines.set(node, line);
    return line;
  }
}
