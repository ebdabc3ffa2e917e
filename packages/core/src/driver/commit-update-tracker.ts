import type { NodeId } from '@lockstep/contract/ids';
import type { AppendMessage, PeerMessage } from '../peers/peers.ts';

/** Term, last entry index and commit index most recently sent to a peer. */
interface SentPosition {
  readonly term: number;
  readonly end: number;
  readonly commit: number;
}

/**
 * Decides whether the leader can delay sending a new commit index to a follower. The index is sent immediately if a
 * client request on that follower is waiting for it. Otherwise it goes out with the next batch of messages.
 */
export class CommitIndexSendPolicy {
  readonly #lastSent = new Map<NodeId, SentPosition>();
  /**
   * For each follower, the highest log index that must commit before the follower can respond to its waiting clients.
   */
  readonly #awaited = new Map<NodeId, number>();

  /**
   * Records the log index that a follower is waiting for, taken from the leader's response to a forwarded write or
   * read. The follower must be notified as soon as that index commits.
   */
  recordResponse(to: NodeId, message: PeerMessage): void {
    if (message.kind !== 'proposed' && message.kind !== 'read-index-reply') return;
    if (message.outcome.kind === 'refused') return;
    const { index } = message.outcome;
    if ((this.#lastSent.get(to)?.commit ?? 0) < index)
      this.#awaited.set(to, Math.max(this.#awaited.get(to) ?? 0, index));
  }

  /**
   * Returns whether sending `append` can be delayed. It can if it carries only a new commit index and the follower is
   * not waiting for that index.
   */
  canDefer(to: NodeId, append: AppendMessage): boolean {
    const { term, prevIndex, commit, entries } = append;
    const lastSent = this.#lastSent.get(to);
    if (entries.length > 0 || lastSent?.term !== term || lastSent.end !== prevIndex || lastSent.commit >= commit)
      return false;
    return !this.#awaited.has(to);
  }

  /** Records the term, last index and commit index of an append message, whether it is sent now or delayed. */
  recordAppend(to: NodeId, { term, prevIndex, commit, entries }: AppendMessage): void {
    this.#lastSent.set(to, { term, end: prevIndex + entries.length, commit });
    if ((this.#awaited.get(to) ?? Number.POSITIVE_INFINITY) <= commit) this.#awaited.delete(to);
  }

  disconnected(from: NodeId): void {
    this.#lastSent.delete(from);
    this.#awaited.delete(from);
  }
}
