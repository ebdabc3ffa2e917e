import { describeInability, type NodeProblem, omitSealProblems } from '../members/node-problems.ts';

/**
 * Number of election timeouts that a node waits before campaigning if it is sealed or its disk is unhealthy. The delay
 * lets a healthier node win the election.
 */
export const unhealthyNodeCampaignDelayFactor = 3;

/** Local conditions that determine whether a node may start an election. */
export interface CampaignConditions {
  readonly problems: readonly NodeProblem[];
  readonly isLogEmpty: boolean;
  /** False once the node has learned of its removal. */
  readonly isMember: boolean;
}

const disqualifyingProblems: ReadonlySet<NodeProblem> = new Set(['fenced', 'disk-stalled', 'corrupt', 'installing']);

/**
 * Decides whether this node may start an election.
 *
 * - A node never campaigns while it is fenced, its disk is stalled, its state is corrupt or it installs a snapshot.
 * - A node with another problem, such as a seal or a full disk, waits several election timeouts, to let a healthier
 *   node win.
 * - A sealed node with an empty log does not wait, because all nodes of a new cluster are sealed.
 */
export class CampaignPolicy {
  readonly #getConditions: () => CampaignConditions;
  #leaderlessTimeouts = 0;

  constructor(getConditions: () => CampaignConditions) {
    this.#getConditions = getConditions;
  }

  leaderSeen(): void {
    this.#leaderlessTimeouts = 0;
  }

  /** Returns whether the node may start an election now. Call once per election timeout. */
  isElectable(): boolean {
    const { problems, isLogEmpty, isMember } = this.#getConditions();
    if (!isMember || problems.some((problem) => disqualifyingProblems.has(problem))) return false;
    if (describeInability(isLogEmpty ? omitSealProblems(problems) : problems, 'campaign') === undefined) return true;
    this.#leaderlessTimeouts++;
    return this.#leaderlessTimeouts >= unhealthyNodeCampaignDelayFactor;
  }
}
