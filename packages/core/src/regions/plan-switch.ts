import type { NodeId } from '@lockstep/contract/ids';
import type { MemberStatusReport } from '../members/member-reports.ts';
import { findMemberProblem, getMemberName, type LeaderClusterView } from '../members/members-view.ts';
import {
  findPromotionProblem,
  type MembershipChangeRules,
  type RequestedMembershipChange,
} from '../members/plan-change.ts';
import type { Membership } from '../raft/types.ts';
import { getIntendedPrimary, getMemberRegion, isStandbyMember, listRegionMembers, listRegions } from './regions.ts';

export interface RegionSwitchInput {
  readonly view: LeaderClusterView;
  readonly getReport: (node: NodeId) => Pick<MemberStatusReport, 'region'> | undefined;
  /** Returns whether a member may vote. `byDefault` is the result if no operator has chosen its role. */
  readonly mayVote: (node: NodeId, byDefault: boolean) => boolean;
  readonly changeRules: MembershipChangeRules;
}

/** Whether a region can take over the votes. */
export interface RegionReadiness {
  /** The members that can become voters now. */
  readonly ready: readonly NodeId[];
  /** For each other member that is meant to vote, the reason why it cannot. */
  readonly problems: readonly string[];
  /** The reason why the region cannot become the primary now, if there is one. */
  readonly blocker: string | undefined;
}

export interface RegionSwitchPlan extends RegionReadiness {
  /** The change that starts or cancels the switch. Undefined if the region already is, or is becoming, the primary. */
  readonly change: RequestedMembershipChange | undefined;
  /** Set if the switch would leave fewer voters, which tolerate fewer failures. */
  readonly warning?: string | undefined;
}

/**
 * Plans an operator's request to make `region` the primary. The change only records the request, and autopilot moves
 * the votes (`switch-step.ts`). A request for the current primary cancels a switch, and is never blocked.
 */
export function planRegionSwitch(input: RegionSwitchInput, region: string): RegionSwitchPlan {
  const { membership, leader } = input.view;
  const { primaryRegion } = membership.memberList ?? {};
  const readiness = checkRegionReadiness(input, region);
  if (region === getIntendedPrimary(membership)) return { ...readiness, blocker: undefined, change: undefined };
  const isCancelling = region === primaryRegion;
  const primary = isCancelling ? { primaryRegion } : { primaryRegion, nextPrimaryRegion: region };
  return {
    ...readiness,
    blocker: isCancelling ? undefined : readiness.blocker,
    change: { steps: [{ kind: 'update', node: leader }], members: [], primary },
    warning: isCancelling ? undefined : findShrinkWarning(membership, readiness),
  };
}

function findShrinkWarning(membership: Membership, { ready, blocker }: RegionReadiness): string | undefined {
  const countTolerated = (voterCount: number): number => Math.floor((voterCount - 1) / 2);
  const voterCount = membership.voters.filter((node) => !isStandbyMember(membership, node)).length;
  if (blocker !== undefined || countTolerated(ready.length) >= countTolerated(voterCount)) return undefined;
  return `the switch reduces the voters from ${voterCount} to ${ready.length}, so the cluster tolerates fewer failures`;
}

/** A region is ready if most of its members that are meant to vote are caught up and able to lead. */
export function checkRegionReadiness(input: RegionSwitchInput, region: string): RegionReadiness {
  const { view, mayVote } = input;
  const members = listRegionMembers(view.membership, region).map(({ node }) => node);
  const intended = members.filter((node) => mayVote(node, true));
  // Operators may have invited a whole standby as non-voters.
  const candidates = intended.length > 0 ? intended : members;
  const ready = candidates.filter((node) => findLeadershipProblem(input, node) === undefined);
  const problems = candidates.flatMap((node) => findLeadershipProblem(input, node) ?? []);
  return { ready, problems, blocker: findBlocker(input, region, { ready, problems }) };
}

/** Returns the reason why a member could not serve as the leader now, if there is one. */
export function findLeadershipProblem(input: RegionSwitchInput, node: NodeId): string | undefined {
  const { view, getReport, changeRules } = input;
  const report = getReport(node);
  const problem =
    findMemberProblem(view, node, 'lead', changeRules.silentMsMax) ??
    (node === view.leader ? undefined : findPromotionProblem(view, node, changeRules));
  const name = getMemberName(view, node);
  if (problem !== undefined) return `${name} ${problem}`;
  if (report === undefined) return `${name} has sent no recent status report`;
  return report.region === undefined ? `${name} has no region in its configuration` : undefined;
}

function findBlocker(
  { view, changeRules: { votersMin } }: RegionSwitchInput,
  region: string,
  { ready, problems }: Omit<RegionReadiness, 'blocker'>,
): string | undefined {
  const { membership } = view;
  const regions = listRegions(membership);
  if (!regions.includes(region))
    return `no member is in region "${region}"; ${regions.length === 0 ? "set region in the nodes' configuration" : `the regions are ${regions.join(', ')}`}`;
  const unplaced = membership.voters.find((node) => getMemberRegion(membership, node) === undefined);
  if (unplaced !== undefined)
    return `the voter ${getMemberName(view, unplaced)} has no region; set region in its configuration and restart it`;
  if (ready.length <= problems.length)
    return `region "${region}" needs a majority of its members to be ready, but ${problems.join(', and ')}`;
  const leaving = membership.voters.filter((node) => getMemberRegion(membership, node) !== region);
  if (ready.length >= Math.min(votersMin, leaving.length)) return undefined;
  return `region "${region}" has ${ready.length} members that are ready to vote, but autopilot's min_quorum is ${votersMin}`;
}
