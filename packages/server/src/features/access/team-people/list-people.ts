import type { UserInvitation } from '@lockstep/auth/identity/facts.generated';
import { readEntity, readGroup } from '@lockstep/auth/identity/read-identity';
import { readUserInvitation, userInvitationPrefix } from '@lockstep/auth/identity/user-invitations';
import type { Call } from '@lockstep/contract/engine';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import type { TeamMembership, TeamPeople, TeamPerson } from '@lockstep/reports/team-people';
import { getScanState } from '../../../background/credential-scans.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { listDirectMemberIds } from '../../../request/teams/group-members.ts';
import { findAuthor } from '../users/invitations.ts';
import { formatPersonName } from '../users/login-names.ts';
import { describeMembership, type TeamGroups } from './team-groups.ts';

/** Lists the direct members of a team's groups and its valid invitations, by name. */
export async function listPeople(runtime: Runtime, call: Call, team: TeamGroups): Promise<TeamPeople> {
  const scope = getCallScope(call);
  const groupNamesById = new Map<string, readonly string[]>();
  for (const group of team.all)
    for (const id of await listDirectMemberIds(call.state, group))
      groupNamesById.set(id, [...(groupNamesById.get(id) ?? []), group.name]);
  const describeRole = (names: readonly string[]): TeamMembership => describeMembership(team, names);
  const members = await mapYielding([...groupNamesById], ([id, names]): readonly TeamPerson[] => {
    const entity = readEntity(call.state, id);
    if (entity !== undefined)
      return [{ kind: 'person', name: formatPersonName(runtime, scope, entity), id, ...describeRole(names) }];
    const group = readGroup(call.state, id);
    const isOwn = team.all.some((one) => one.id === id);
    return group === undefined || isOwn ? [] : [{ kind: 'group', name: group.name, id, ...describeRole(names) }];
  });
  const pending = await filterYielding(
    await listTeamInvitations(runtime, call, team),
    (invitation) => findAuthor(runtime, call, invitation) !== undefined,
  );
  const invited = pending.map(
    ({ name, groups }): TeamPerson => ({ kind: 'invitation', name, id: '', ...describeRole(groups) }),
  );
  return { people: [...members.flat(), ...invited].sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** Lists a team's stored invitations, including those that have ended. */
export async function listTeamInvitations(
  runtime: Runtime,
  call: Call,
  { leads }: TeamGroups,
): Promise<readonly UserInvitation[]> {
  const state = getScanState(runtime, call.mount.id);
  const found: UserInvitation[] = [];
  for await (const key of scanKeys(state, userInvitationPrefix)) {
    const invitation = readUserInvitation(state, key.slice(userInvitationPrefix.length));
    if (invitation?.teamOrigin?.leadsGroupId === leads.id) found.push(invitation);
  }
  return found;
}
