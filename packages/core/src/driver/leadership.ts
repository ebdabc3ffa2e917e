import type { LogIndex, Term } from '@lockstep/contract/ids';
import { LogIndex as asLogIndex, Term as asTerm } from '@lockstep/contract/ids';
import type { Raft } from '../raft/raft.ts';

/**
 * Tracks whether a new leader is ready to serve writes and reads. The leader must first:
 *
 * - Apply all entries from earlier terms, to get the current encryption keys.
 * - Read the voters' clocks, to be able to timestamp entries and reads.
 */
export class LeaderReadiness {
  readonly #core: Raft;
  readonly #appliedIndex: () => LogIndex;
  readonly #isTimeKnown: () => boolean;
  #term: Term = asTerm(0);
  #termStartIndex: LogIndex = asLogIndex(0);

  constructor(core: Raft, options: { readonly appliedIndex: () => LogIndex; readonly isTimeKnown: () => boolean }) {
    this.#core = core;
    this.#appliedIndex = options.appliedIndex;
    this.#isTimeKnown = options.isTimeKnown;
  }

  isLeader(): boolean {
    return this.#core.role === 'leader';
  }

  /**
   * Returns whether this node is the leader and is ready to serve requests. Must be called before proposing entries,
   * because the first call in a term records the last log index as the start of that term.
   */
  isReady(): boolean {
    if (this.#core.role !== 'leader') return false;
    if (this.#core.term !== this.#term) {
      this.#term = this.#core.term;
      this.#termStartIndex = this.#core.lastIndex;
    }
    return this.#appliedIndex() >= this.#termStartIndex && this.#isTimeKnown();
  }
}
