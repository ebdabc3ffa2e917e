import type { NodeId } from '@lockstep/contract/ids';
import type { AppendMessage, PeerMessage, PeerTransport } from '../peers/peers.ts';
import { CommitIndexSendPolicy } from './commit-update-tracker.ts';
import { RedundantHeartbeatFilter } from './heartbeat-filter.ts';
import type { Message } from '../raft/types.ts';

type AppendReply = Extract<Message, { type: 'append-reply' }>;

/**
 * Batches outgoing messages into one frame per peer and loop iteration, because per-frame overhead dominates the cost.
 *
 * Superseded messages and redundant heartbeats are dropped. Duplicate acknowledgements and non-urgent commit updates
 * are deferred to the next frame, for at most one tick. This is safe because Raft tolerates message loss and delay.
 */
export class PeerOutbox {
  readonly #waiting = new Map<NodeId, PeerMessage[]>();
  /** Last acknowledgement sent to each peer. */
  readonly #acknowledged = new Map<NodeId, AppendReply>();
  /** Duplicate append acknowledgements, held back until the next batch of messages to each peer. */
  readonly #deferredAcks = new Map<NodeId, PeerMessage>();
  readonly #deferredCommits = new Map<NodeId, { readonly kind: 'raft'; readonly message: AppendMessage }>();
  readonly #commitTracker = new CommitIndexSendPolicy();
  readonly #heartbeats = new RedundantHeartbeatFilter();

  add(to: NodeId, message: PeerMessage): void {
    if (message.kind === 'raft' && !this.#heartbeats.shouldSend(to, message.message)) return;
    this.#commitTracker.recordResponse(to, message);
    if (message.kind === 'raft' && message.message.type === 'append-reply') this.#addReply(to, message.message);
    else if (message.kind === 'raft' && message.message.type === 'append') this.#addAppend(to, message.message);
    else this.#push(to, message);
  }

  /**
   * Sends the queued messages. Call once per loop iteration. On a Raft tick, use mode `all` to also send every deferred
   * message.
   */
  flush(peers: Pick<PeerTransport, 'send'>, mode: 'urgent' | 'all'): void {
    for (const [to, message] of this.#deferredCommits)
      if (mode === 'all' || this.#waiting.has(to)) this.#push(to, message);
    for (const [to, message] of this.#deferredAcks)
      if (mode === 'all' || this.#waiting.has(to)) this.#push(to, message);
    for (const [to, messages] of this.#waiting) peers.send(to, messages);
    // Clearing a map allocates a new table, even if the map is empty.
    if (this.#waiting.size > 0) this.#waiting.clear();
  }

  clear(): void {
    this.#waiting.clear();
    this.#deferredAcks.clear();
    this.#deferredCommits.clear();
  }

  /** Forgets which messages were sent to a disconnected peer, because they may have been lost. */
  disconnected(from: NodeId): void {
    this.#acknowledged.delete(from);
    this.#heartbeats.disconnected(from);
    this.#commitTracker.disconnected(from);
    this.#deferredCommits.delete(from);
  }

  /** Records an incoming message. Call before the Raft core processes it. */
  recordReceived(from: NodeId, message: Message): void {
    this.#heartbeats.recordReceived(from, message);
  }

  #addAppend(to: NodeId, append: AppendMessage): void {
    const message = { kind: 'raft', message: append } as const;
    const canDefer = this.#commitTracker.canDefer(to, append);
    this.#commitTracker.recordAppend(to, append);
    if (canDefer) this.#deferredCommits.set(to, message);
    else this.#push(to, message);
  }

  #addReply(to: NodeId, reply: AppendReply): void {
    const before = this.#acknowledged.get(to);
    if (reply.rejected) {
      this.#acknowledged.delete(to);
      this.#push(to, { kind: 'raft', message: reply });
    } else if (before?.term === reply.term && before.index === reply.index) {
      this.#deferredAcks.set(to, { kind: 'raft', message: reply });
    } else {
      this.#acknowledged.set(to, reply);
      this.#push(to, { kind: 'raft', message: reply });
    }
  }

  #push(to: NodeId, message: PeerMessage): void {
    if (message.kind === 'raft' && message.message.type === 'append-reply') this.#deferredAcks.delete(to);
    // Drop any deferred commit index update, because this append already carries the commit index.
    if (message.kind === 'raft' && message.message.type === 'append') this.#deferredCommits.delete(to);
    const waiting = this.#waiting.get(to);
    const last = waiting?.at(-1);
    if (waiting === undefined) this.#waiting.set(to, [message]);
    else if (last !== undefined && isSupersededBy(last, message)) waiting[waiting.length - 1] = message;
    else waiting.push(message);
  }
}

/** Returns whether `next` makes the immediately preceding `message` redundant. */
function isSupersededBy(message: PeerMessage, next: PeerMessage): boolean {
  if (message.kind !== 'raft' || next.kind !== 'raft' || message.message.term !== next.message.term) return false;
  const before = message.message;
  const after = next.message;
  if (before.type === 'append' && after.type === 'append') {
    // An append without entries is redundant if the next append starts at the same log index.
    return before.entries.length === 0 && before.prevIndex === after.prevIndex && before.commit <= after.commit;
  }
  if (before.type === 'append-reply' && after.type === 'append-reply') {
    return !before.rejected && !after.rejected && before.index <= after.index;
  }
  return false;
}
