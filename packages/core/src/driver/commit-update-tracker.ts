import type { NodeId } from '@lockstep/contract/ids';
import type { AppendMessage, PeerMessage } from '../peers/peers.ts';

/** Term, last entry index and commit index most recently sent to a peer. */
interface SentPosition {
  readonly term: number;
  readonly end: number;
  readonly commit: number;
}

/**
 * Decides which commit index updates can be deferred. A peer needs one immediately only while it waits for its own
 * proposal or read index to commit. Other updates are piggybacked on the next frame.
 */
export class CommitUpdateTracker {
  readonly #lastSent = new Map<NodeId, SentPosition>();
  /**
   * For each follower, the highest log index that must commit before the follower can respond to its waiting clients.
   */
  readonly #awaited = new Map<NodeId, number>();

  /**
   * Records the log index in a response to a follower's write or read request. The follower now waits for that index to
   * commit, so its commit index updates must not be delayed.
   */
  recordResponse(to: NodeId, message: PeerMessage): void {
    if (message.kind !== 'proposed' && message.kind !== 'read-index-reply') return;
    if (message.outcome.kind === 'refused') return;
    const { index } = message.outcome;
    if ((this.#lastSent.get(to)?.commit ?? 0) < index)
      this.#awaited.set(to, Math.max(this.#awaited.get(to) ?? 0, index));
  }

  /** Returns whether `append` only advances the commit index of a peer that is not waiting for it. */
  canDefer(to: NodeId, append: AppendMessage): boolean {
    const { term, prevIndex, commit, entries } = append;
    const lastSent = this.#lastSent.get(to);
    if (entries.length > 0 || lastSent?.term !== term || lastSent.end !== prevIndex || lastSent.commit >= commit)
      return false;
    return !this.#awaited.has(to);
  }

  /** Records an append, whether it is sent now or deferred. */
  recordAppend(to: NodeId, { term, prevIndex, commit, entries }: AppendMessage): void {
    this.#lastSent.set(to, { term, end: prevIndex + entries.length, commit });
    if ((this.#awaited.get(to) ?? Number.POSITIVE_INFINITY) <= commit) this.#awaited.delete(to);
  }

  disconnected(from: NodeId): void {
    this.#lastSent.delete(from);
    this.#awaited.delete(from);
  }
}
