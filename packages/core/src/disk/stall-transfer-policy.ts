import type { RaftTimings } from '../clocks/timings.ts';
import { getVoters } from '../raft/core.ts';
import { tallyVotes } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';

/**
 * How long a leader's stalled disk may keep a quorum of its followers waiting before the leader transfers leadership,
 * as a number of election timeouts. A transfer makes the outcome of writes in flight unknown, so a brief stall is
 * cheaper.
 */
const stallBeforeTransferElectionTimeouts = 1.5;
/** Fraction of a tick that each tick without a stall subtracts from the leader's accumulated stall time. */
const stallDecayPerTick = 0.25;
/**
 * How long a node that took part in a leadership transfer starts none because of a stall, as a number of election
 * timeouts. This limits the rate of transfers if the nodes' disks are slow in turn.
 */
export const stallTransferBackoffElectionTimeouts = 60;

/**
 * Decides when a leader with a slow disk transfers leadership.
 *
 * A stall counts only while a quorum of the other voters has stored the leader's whole log. Otherwise their disks are
 * no faster, or they could not elect a leader. Stall time accumulates and decays, so that one long stall or a series of
 * short ones causes a transfer, and an occasional short one does not.
 */
export class StallTransferPolicy {
  readonly #core: Raft;
  readonly #electionTicks: number;
  #stalledTicks = 0;
  #backoffTicks = 0;

  constructor(core: Raft, { electionTicks }: RaftTimings) {
    this.#core = core;
    this.#electionTicks = electionTicks;
  }

  /** Returns whether this node should transfer leadership now. Call once per tick. */
  tick(isStalled: boolean): boolean {
    this.#backoffTicks = Math.max(0, this.#backoffTicks - 1);
    if (this.#core.role !== 'leader' || this.#backoffTicks > 0) {
      this.#stalledTicks = 0;
      return false;
    }
    if (!isStalled || !this.#isQuorumWaiting()) {
      this.#stalledTicks = Math.max(0, this.#stalledTicks - stallDecayPerTick);
      return false;
    }
    this.#stalledTicks++;
    return this.#stalledTicks >= this.#electionTicks * stallBeforeTransferElectionTimeouts;
  }

  /** Starts the backoff. Call it on both the source and the target of a transfer. */
  recordTransfer(): void {
    this.#backoffTicks = this.#electionTicks * stallTransferBackoffElectionTimeouts;
  }

  #isQuorumWaiting(): boolean {
    const { id, lastIndex, membership, progress } = this.#core.status();
    const upToDate = progress.filter(({ node, match }) => node !== id && match === lastIndex);
    return tallyVotes(getVoters(membership), (voter) => upToDate.some(({ node }) => node === voter)) === 'won';
  }
}
