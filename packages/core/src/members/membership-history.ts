import type { LogIndex } from '@lockstep/contract/ids';
import type { Membership } from '../raft/types.ts';

/** Remembers which membership was in effect at each committed log index, since the last compaction or process start. */
export class MembershipHistory {
  #changes: { readonly index: LogIndex; readonly membership: Membership }[];

  constructor(index: LogIndex, membership: Membership) {
    this.#changes = [{ index, membership }];
  }

  get current(): Membership {
    return this.#last.membership;
  }

  /** Index of the last applied membership change. */
  get index(): LogIndex {
    return this.#last.index;
  }

  /** Lowest index whose membership is known. */
  get firstIndex(): LogIndex {
    return (this.#changes[0] ?? this.#last).index;
  }

  get #last(): { readonly index: LogIndex; readonly membership: Membership } {
    const last = this.#changes.at(-1);
    if (last === undefined) throw new Error('invariant broken: a membership history is never empty');
    return last;
  }

  changed(index: LogIndex, membership: Membership): void {
    this.#changes.push({ index, membership });
  }

  reset(index: LogIndex, membership: Membership): void {
    this.#changes = [{ index, membership }];
  }

  /** Returns the membership at `index`, or undefined if the history starts later. */
  at(index: LogIndex): Membership | undefined {
    return this.#changes.findLast((change) => change.index <= index)?.membership;
  }

  /** Discards memberships that were superseded at or before `index`. */
  pruneBefore(index: LogIndex): void {
    const keep = this.#changes.findLastIndex((change) => change.index <= index);
    if (keep > 0) this.#changes.splice(0, keep);
  }
}
