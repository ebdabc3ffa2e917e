import type { Message, Role } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';

/**
 * Checks that a follower commits no further than the leader's messages allow. The limit is min(leaderCommit, index of
 * last new entry), as in figure 2 of the Raft paper.
 */
export class FollowerCommitIndexChecker {
  #indexMax: number;

  /** @param initialCommit - Commit index recovered from disk at startup. */
  constructor(initialCommit: number) {
    this.#indexMax = initialCommit;
  }

  onReceive(message: Message): void {
    this.#indexMax = Math.max(this.#indexMax, getCommitBound(message));
  }

  /**
   * Asserts that a follower's commit index does not exceed what the leader's messages or the follower's snapshot allow.
   */
  checkCommit(
    node: number,
    params: { readonly role: Role; readonly commit: number; readonly snapshotIndex: number },
  ): void {
    const { role, commit, snapshotIndex } = params;
    assertInvariant(
      '13 a follower commits only entries known to match the leader',
      role === 'leader' || commit <= Math.max(this.#indexMax, snapshotIndex),
      () => `node ${node} committed ${commit}, but received messages allow only ${this.#indexMax}`,
    );
  }
}

function getCommitBound(message: Message): number {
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
