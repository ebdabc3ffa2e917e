import type { Message, Role } from '@lockstep/core/raft/types';
import { insist } from '../violation.ts';

/**
 * Tracks the highest index that received messages allow a follower to commit: the minimum of the leader's commit index
 * and the last new entry (Raft figure 2). Committing further is a bug even if the entries happen to match.
 */
export class ShownCommits {
  #most: number;

  /** @param initialCommit - Commit index recovered from disk at startup. */
  constructor(most: number) {
    this.#most = most;
  }

  received(message: Message): void {
    this.#most = Math.max(this.#most, shownBy(message));
  }

  /** Asserts that a follower's commit index is justified by a received message or by its snapshot. */
  requireShown(node: number, of: { readonly role: Role; readonly commit: number; readonly begin: number }): void {
    const { role, commit, begin } = of;
    insist(
      '13 a follower commits only entries known to match the leader',
      role === 'leader' || commit <= Math.max(this.#most, begin),
      () => `node ${node} committed ${commit}, but received messages allow only ${this.#most}`,
    );
  }
}

function shownBy(message: Message): number {
  switch (message.type) {
    case 'append':
      return Math.min(message.commit, message.prevIndex + message.entries.length);
    case 'heartbeat':
      return message.commit;
    case 'snapshot':
      return message.meta.index;
    case 'pre-vote-reply':
    case 'vote-reply':
      return message.commit ?? 0;
    case 'pre-vote':
    case 'vote':
    case 'append-reply':
    case 'heartbeat-reply':
    case 'timeout-now':
      return 0;
    default:
      return message satisfies never;
  }
}
