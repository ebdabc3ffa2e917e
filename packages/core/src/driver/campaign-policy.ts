import { unhealthyNodeCampaignDelayFactor } from '../limits.ts';

/** Local conditions that determine whether a node may start an election. */
export interface CampaignConditions {
  readonly isSealed: boolean;
  readonly isLogEmpty: boolean;
  readonly isDiskStalled: boolean;
  /** Whether the disk has space for client writes and has not stalled recently. */
  readonly isDiskHealthy: boolean;
  readonly isInstalling: boolean;
  /** False once the node has learned of its removal. */
  readonly isMember: boolean;
  /** Whether the node is forbidden to vote, which includes voting for itself. */
  readonly isFenced: boolean;
}

/**
 * Decides whether this node may start an election.
 *
 * - A node never campaigns while it is fenced, its disk is stalled or it installs a snapshot.
 * - A node that is sealed or has an unhealthy disk waits several election timeouts, to let a healthier node win.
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
    const {
      isSealed,
      isLogEmpty,
      isDiskStalled,
      isDiskHealthy: isDiskFit,
      isInstalling,
      isMember,
      isFenced,
    } = this.#getConditions();
    if (isDiskStalled || isInstalling || !isMember || isFenced) return false;
    if (isDiskFit && (!isSealed || isLogEmpty)) return true;
    this.#leaderlessTimeouts++;
    return this.#leaderlessTimeouts >= unhealthyNodeCampaignDelayFactor;
  }
}
