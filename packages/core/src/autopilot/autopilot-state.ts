import type { NodeId } from '@lockstep/contract/ids';
import type { Membership } from '../raft/types.ts';

/** Health of one member, as observed by the leader's autopilot. */
export interface AutopilotMemberState {
  readonly node: NodeId;
  /** Lower-case reason why the member is unhealthy. Empty if it is healthy. */
  readonly unhealthyReason: string;
  /** Term from the member's latest report, or 0 if there is no recent report. */
  readonly term: number;
  /** Time for which the member has been continuously healthy. Undefined if it is unhealthy. */
  readonly stableMs: number | undefined;
  /** Time since the leader last heard from the member. Time before this leader began monitoring does not count. */
  readonly sinceContactMs: number;
}

/** State of the leader's autopilot. `pauseReason` is the reason why it is paused, or empty if it is active. */
export interface AutopilotReport {
  readonly members: readonly AutopilotMemberState[];
  readonly pauseReason: string;
}

export interface ClusterHealth {
  /** Whether every member is healthy. */
  readonly isHealthy: boolean;
  /**
   * Number of healthy voters that can fail without losing quorum. In a joint configuration, the lower value of the two
   * voter sets.
   */
  readonly failureTolerance: number;
}

export function computeClusterHealth(
  { voters, votersOutgoing }: Membership,
  members: readonly { readonly node: NodeId; readonly isHealthy: boolean }[],
): ClusterHealth {
  const tolerance = (half: readonly NodeId[]): number => {
    const healthy = members.filter(({ node, isHealthy }) => isHealthy && half.includes(node)).length;
    return Math.max(0, healthy - (Math.floor(half.length / 2) + 1));
  };
  const halves = votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  return {
    isHealthy: members.every(({ isHealthy }) => isHealthy),
    failureTolerance: Math.min(...halves.map(tolerance)),
  };
}
