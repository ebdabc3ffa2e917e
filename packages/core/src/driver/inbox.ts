import type { NodeId } from '@lockstep/contract/ids';
import type { PeerMessage } from '../peers/peers.ts';

/** Maximum incoming messages per loop iteration. The excess is dropped, and Raft retransmits as needed. */
const inboxMessagesMax = 65_536;
/**
 * Maximum messages per loop iteration from each learner that has not proven the cluster's keys, so that it cannot
 * displace other peers' messages. A sealed learner sends only acknowledgements and reports.
 */
export const unprovenLearnerMessagesMax = 256;

/**
 * Limits the number of peer messages queued for one loop iteration. Flow control normally keeps the queue below the
 * limits. Each learner that has not proven the cluster's keys has its own limit, so that it cannot displace the
 * messages of any other peer.
 */
export class PeerInbox {
  #queuedCount = 0;
  readonly #queuedCountByLearner = new Map<NodeId, number>();
  /** Number of messages dropped since startup. */
  dropped = 0;

  /** Returns the messages of a voter or a proven learner that fit within the limit, and drops the rest. */
  take(messages: readonly PeerMessage[]): readonly PeerMessage[] {
    const taken = this.#truncate(messages, inboxMessagesMax - this.#queuedCount);
    this.#queuedCount += taken.length;
    return taken;
  }

  /** Returns the messages of an unproven learner that fit within its limit, and drops the rest. */
  takeFromUnprovenLearner(from: NodeId, messages: readonly PeerMessage[]): readonly PeerMessage[] {
    const queuedCount = this.#queuedCountByLearner.get(from) ?? 0;
    const taken = this.#truncate(messages, unprovenLearnerMessagesMax - queuedCount);
    this.#queuedCountByLearner.set(from, queuedCount + taken.length);
    return taken;
  }

  /** Resets the number of queued messages to zero. Call after the queue has been processed. */
  empty(): void {
    this.#queuedCount = 0;
    if (this.#queuedCountByLearner.size > 0) this.#queuedCountByLearner.clear();
  }

  #truncate(messages: readonly PeerMessage[], room: number): readonly PeerMessage[] {
    if (messages.length <= room) return messages;
    this.dropped += messages.length - room;
    return messages.slice(0, room);
  }
}
