import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { PromotionFiles } from '../../../../disk/promotion-files.ts';

export interface LogPosition {
  readonly lastTerm: number;
  readonly lastIndex: number;
}

export interface VoteRequest extends LogPosition {
  readonly candidate: NodeId;
}

export interface ElectionOptions {
  readonly id: NodeId;
  readonly files: PromotionFiles;
  readonly getPosition: () => LogPosition;
  readonly hearsLeader: () => boolean;
}

/** Orders logs by their last term, then by their last index (Raft, section 5.4.1). */
export function compareLogPositions(a: LogPosition, b: LogPosition): number {
  return a.lastTerm - b.lastTerm || a.lastIndex - b.lastIndex;
}

/**
 * Chooses the one node of a standby region that a promotion recovers. It is a two-phase commit among a majority of the
 * region, and the candidate is the coordinator.
 *
 * - A node votes for one candidate at a time, and only that candidate can release the vote. Two majorities intersect,
 *   so at most one candidate wins, however many promotions run.
 * - A node votes only for a log that is at least as new as its own, and then stops replicating. The winner therefore
 *   has every entry that a majority of the region has acknowledged or ever will.
 * - Votes and the win are durable. A candidate that restarts without a win has lost, so its voters resume replication.
 */
export class PromotionElection {
  readonly #options: ElectionOptions;
  #votedFor: NodeId | undefined;
  /** Counts the votes given, so that a late response about an earlier campaign releases no newer vote. */
  #votes = 0;
  #role: 'none' | 'candidate' | 'winner' = 'none';

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#votedFor = options.files.read('promotion-vote')?.candidate;
  }

  /** The node that this node supports, which may be itself. While there is one, the node must not replicate. */
  get candidate(): NodeId | undefined {
    return this.#role === 'none' ? this.#votedFor : this.#options.id;
  }

  /** Gives this node's vote, or throws `failed-precondition` with the reason for refusing it. */
  vote(request: VoteRequest): void {
    const { files, getPosition } = this.#options;
    this.#requireAvailable(request.candidate);
    if (compareLogPositions(getPosition(), request) > 0) throw refuse('it has a newer log than the candidate');
    files.write('promotion-vote', { candidate: request.candidate });
    this.#votedFor = request.candidate;
    this.#votes += 1;
  }

  /**
   * Campaigns, and stores the win. Does nothing if this node is already a candidate.
   *
   * @param requestVotes - Resolves if a majority of the region, counting this node, has voted. Otherwise rejects.
   * @returns True if this call won. The caller must then restart the node.
   */
  async campaign(
    promotion: { readonly region: string; readonly by: string },
    requestVotes: (request: VoteRequest) => Promise<void>,
  ): Promise<boolean> {
    const { id, files, getPosition } = this.#options;
    if (this.#role !== 'none') return false;
    this.#requireAvailable(id);
    this.#role = 'candidate';
    try {
      await requestVotes({ ...getPosition(), candidate: id });
    } catch (error) {
      this.#role = 'none';
      throw error;
    }
    // Keep the role if this write fails, because the file may exist nevertheless.
    this.#role = 'winner';
    files.write('promotion', promotion);
    return true;
  }

  /**
   * Releases this node's vote if its candidate has given up.
   *
   * @param hasGivenUp - Resolves to true only if the candidate itself responds that it is not one.
   */
  async releaseAbandonedVote(hasGivenUp: (candidate: NodeId) => Promise<boolean>): Promise<boolean> {
    const votes = this.#votes;
    if (this.#votedFor === undefined || !(await hasGivenUp(this.#votedFor)) || votes !== this.#votes) return false;
    this.#options.files.write('promotion-vote', undefined);
    this.#votedFor = undefined;
    return true;
  }

  #requireAvailable(candidate: NodeId): void {
    if ((this.candidate ?? candidate) !== candidate) throw refuse(`it has voted for node ${this.candidate}`);
    if (this.#options.hearsLeader()) throw refuse('it hears a leader');
  }
}

function refuse(reason: string): LockstepError {
  return new LockstepError('failed-precondition', reason);
}
