import type { JsonObject } from '@lockstep/contract/json';
import type { LeaderClusterView, ReplicationLag } from '@lockstep/core/members/members-view';
import type { Consensus } from '@lockstep/core/port';
import { findMemberById } from '@lockstep/core/raft/member-list';
import {
  checkRegionReadiness,
  type RegionSwitchInput,
  type RegionSwitchPlan,
} from '@lockstep/core/regions/plan-switch';
import { getIntendedPrimary, isSwitchingRegions } from '@lockstep/core/regions/regions';
import { getMemberRole } from '../members/member-replies.ts';
import { listRegionStatuses, type RegionMemberStatus } from './region-status.ts';

/** Builds the response of `sys/regions`. */
export function buildRegionsReply(
  consensus: Pick<Consensus, 'status' | 'measureLag'>,
  input: RegionSwitchInput,
  sealFields?: ReadonlyMap<string, JsonObject>,
): JsonObject {
  const { view, changeRules } = input;
  const { primaryRegion = '', nextPrimaryRegion = '', members = [], epoch = 0 } = view.membership.memberList ?? {};
  const { reports } = consensus.status();
  const regions = listRegionStatuses(consensus, view, changeRules.silentMsMax).map((region) => ({
    name: region.name,
    role: region.role,
    ...buildLagReply(region.lag),
    ...sealFields?.get(region.name),
    switch_blocked_reason: region.role === 'primary' ? '' : (checkRegionReadiness(input, region.name).blocker ?? ''),
    members: region.members.map((member) => ({
      ...buildMemberReply(view, member),
      configured_region: reports.get(member.member.node)?.region ?? '',
    })),
  }));
  return {
    primary: primaryRegion,
    next_primary: nextPrimaryRegion,
    is_switching: isSwitchingRegions(view.membership),
    epoch,
    commit_index: view.commit,
    regions,
    members_without_region: members.filter(({ region }) => region === undefined).map(({ name }) => name),
  };
}

/** Builds the response of `sys/regions/switch`, which describes the cluster before the request. */
export function buildSwitchReply(
  { membership }: LeaderClusterView,
  region: string,
  plan: RegionSwitchPlan,
): JsonObject {
  const listNames = (nodes: RegionSwitchPlan['ready']): readonly string[] =>
    nodes.map((node) => findMemberById(membership, node)?.name ?? '').sort();
  return {
    allowed: plan.blocker === undefined,
    blocked_reason: plan.blocker ?? '',
    is_needed: isSwitchingRegions(membership) || getIntendedPrimary(membership) !== region,
    primary: membership.memberList?.primaryRegion ?? '',
    voters: listNames(membership.voters),
    ready_members: listNames(plan.ready),
    problems: plan.problems,
    warning: plan.warning ?? '',
  };
}

function buildMemberReply(
  view: LeaderClusterView,
  { member, isReachable, isSealed, lag }: RegionMemberStatus,
): JsonObject {
  return {
    id: String(member.node),
    name: member.name,
    role: getMemberRole(view, member.node),
    is_leader: member.node === view.leader,
    api_address: member.apiAddress,
    is_reachable: isReachable,
    is_sealed: isSealed ?? null,
    ...buildLagReply(lag),
  };
}

function buildLagReply({ entries, ms }: ReplicationLag): JsonObject {
  return { lag_entries: entries, lag_seconds: Math.round(ms / 100) / 10 };
}
