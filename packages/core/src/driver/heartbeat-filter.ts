import type { NodeId } from '@lockstep/contract/ids';
import type { Message } from '../raft/types.ts';

/**
 * Maximum number of redundant heartbeats that the leader skips in a row. With default timings, a follower still
 * receives at least two heartbeats per election timeout.
 */
export const consecutiveSkippedHeartbeatsMax = 4;

/** Replication activity with one peer in one term. */
interface PeerActivity {
  readonly term: number;
  /** Whether entries were sent to the peer in the current heartbeat interval. */
  isSent: boolean;
  isAcknowledged: boolean;
  acknowledged: number;
  /** Highest ReadIndex sequence number that the peer has returned in a heartbeat response. */
  echoed: number;
  suppressed: number;
}

/**
 * Skips heartbeats to a follower that has just acknowledged new entries. Such heartbeats are redundant, and their
 * responses cause needless retransmissions.
 *
 * Skipping is safe because Raft tolerates lost messages. Only a few heartbeats are skipped in a row. Heartbeats that
 * confirm a ReadIndex request are never skipped.
 */
export class RedundantHeartbeatFilter {
  readonly #activity = new Map<NodeId, PeerActivity>();

  /** Records an outgoing message and returns false if it is a redundant heartbeat. */
  shouldSend(to: NodeId, message: Message): boolean {
    if (message.type === 'append' && message.entries.length > 0) this.#getActivity(to, message.term).isSent = true;
    if (message.type !== 'heartbeat') return true;
    const activity = this.#getActivity(to, message.term);
    const isRedundant = activity.isSent && activity.isAcknowledged && message.readPosition <= activity.echoed;
    activity.isSent = false;
    activity.isAcknowledged = false;
    activity.suppressed =
      isRedundant && activity.suppressed < consecutiveSkippedHeartbeatsMax ? activity.suppressed + 1 : 0;
    return activity.suppressed === 0;
  }

  recordReceived(from: NodeId, message: Message): void {
    const activity = this.#activity.get(from);
    if (activity === undefined || activity.term !== message.term) return;
    if (message.type === 'heartbeat-reply') activity.echoed = Math.max(activity.echoed, message.readPosition);
    if (message.type !== 'append-reply' || message.rejected || message.index <= activity.acknowledged) return;
    activity.acknowledged = message.index;
    activity.isAcknowledged = true;
  }

  disconnected(from: NodeId): void {
    this.#activity.delete(from);
  }

  #getActivity(node: NodeId, term: number): PeerActivity {
    const known = this.#activity.get(node);
    if (known?.term === term) return known;
    // `echoed` is the highest ReadIndex sequence number that the peer has acknowledged. Start it at -1, so that the
    // first heartbeat is never skipped.
    const activity = { term, isSent: false, isAcknowledged: false, acknowledged: 0, echoed: -1, suppressed: 0 };
    this.#activity.set(node, activity);
    return activity;
  }
}
