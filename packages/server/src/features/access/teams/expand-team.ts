import type { JsonObject } from '@lockstep/contract/json';
import { anyLoginMount } from '@lockstep/auth/identity/access-grants/records';
import { getTeamGroupName, getTeamPolicyName, listOwnPlaces } from '@lockstep/service/team-names';
import type { OwnerRecord, TeamEnvironment, TeamRecord } from '../../../apply/services/facts.generated.ts';
import { formatEnvironmentPolicy, formatLeadsPolicy, formatMembersPolicy } from './policies.ts';

/** The longest temporary access that a lead can approve. */
export const accessSecondsMax: number = 4 * 3_600;

/** A group that a team derives, with the objects of the same name. */
export interface TeamGroup {
  readonly name: string;
  readonly policyName: string;
  readonly policyText: string;
  /** Those of the team's own groups whose members belong to this one. Each precedes it in the expansion. */
  readonly subgroups: readonly string[];
  readonly ownerRecord?: Omit<OwnerRecord, 'groupId'>;
  /** The body of `sys/access-rules/NAME`, for a protected environment. */
  readonly accessRule?: JsonObject;
}

/** Returns all that a team derives. */
export function expandTeam(team: TeamRecord): readonly TeamGroup[] {
  const leads = getTeamGroupName(team.name, 'leads');
  const members = getTeamGroupName(team.name, 'members');
  const accessRule = {
    requesters: [members],
    approvers: [leads],
    emergency: [],
    auth_mount: anyLoginMount,
    max_ttl: accessSecondsMax,
  };
  const groups = [
    { name: leads, policyText: formatLeadsPolicy(team), subgroups: [] },
    { name: members, policyText: formatMembersPolicy(team), subgroups: [leads] },
    ...team.environments.map((environment) => ({
      name: getTeamGroupName(team.name, environment.name),
      policyText: formatEnvironmentPolicy(team.name, environment),
      subgroups: environment.isOpen ? [leads, members] : [leads],
      ownerRecord: deriveOwnerRecord(team.name, environment),
      ...(!environment.isOpen && { accessRule }),
    })),
  ];
  return groups.map((group) => ({ ...group, policyName: getTeamPolicyName(group.name) }));
}

/** Further policies go to the record and not to the group, where they could hide a rule of a person's own policies. */
function deriveOwnerRecord(team: string, environment: TeamEnvironment): Omit<OwnerRecord, 'groupId'> {
  const { policies, tokenBoundCidrs, tokenMaxTtlSeconds } = environment;
  const name = getTeamGroupName(team, environment.name);
  return {
    name,
    placesJson: environment.placesJson || JSON.stringify(listOwnPlaces({ team, environment: environment.name })),
    policies: policies.length === 0 ? [] : [...new Set([...policies, getTeamPolicyName(name)])].sort(),
    tokenBoundCidrs,
    tokenMaxTtlSeconds,
  };
}
