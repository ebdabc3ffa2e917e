import type { Entity, Group, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { buildMembershipChange } from '@lockstep/auth/identity/membership-change';
import {
  findAliasByName,
  listDirectGroups,
  readStoredGroupIds,
  resolveDescendantGroups,
} from '@lockstep/auth/identity/read-identity';
import { describeUnconfirmed } from '@lockstep/auth/identity/unconfirmed-logins';
import { readUserInvitation } from '@lockstep/auth/identity/user-invitations';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { usernamePattern, usernameRule } from '@lockstep/contract/username';
import type { HostInvitation } from '@lockstep/reports/service-reports';
import type { AddedPerson } from '@lockstep/reports/team-people';
import { isEntityContained } from '../../../background/credential-holder.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { findTarget, NestedRequests } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { listDirectMemberIds } from '../../../request/teams/group-members.ts';
import { findPersonWithoutRoom, hasRoomForTeam } from '../../../request/teams/team-room.ts';
import { findMachine } from '../inventory/find-machine.ts';
import { findAuthor, inviteToTeam } from '../users/invitations.ts';
import { formatPersonName } from '../users/login-names.ts';
import { listEntitiesNamed, requireAtMostOne, requireExternalGroup } from './find-person.ts';
import { invitationsPerTeamMax, peoplePerGroupMax } from './limits.ts';
import { listTeamInvitations } from './list-people.ts';
import { describeMembership, type PersonSelector, selectGroup, type TeamGroups } from './team-groups.ts';

export interface AddRequest extends PersonSelector {
  /** The other team whose lead has invited the person, or empty. */
  readonly invited_by: string;
  /** The lifetime of an invitation, in seconds. */
  readonly ttl: number;
  readonly members: HostInvitation['members'];
}

/** Adds a person or an external group to one of a team's groups. Invites the person if nobody has the name. */
export async function addPerson(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  request: AddRequest,
): Promise<Decision<IdentityFact>> {
  const { name, auth_mount: mount } = request;
  const scope = getCallScope(call);
  const group = selectGroup(team, request) ?? team.members;
  if (team.environments.some(({ isOpen, group: { id } }) => isOpen && id === group.id))
    throw fieldError('environment', 'must be protected, because every member has the open environments');
  if ((await listDirectMemberIds(getScanState(runtime, call.mount.id), group)).length >= peoplePerGroupMax)
    throw createRefusal(`"${group.name}" has ${peoplePerGroupMax} members, which is the maximum; remove one first`);
  if (request.group) {
    const { id } = requireExternalGroup(call, name);
    const decision = join(runtime, call, team, { name, id, group });
    const person = decision.facts === undefined ? undefined : await findPersonWithoutRoom(runtime, scope, id);
    if (person === undefined) return decision;
    throw createRefusal(
      `"${formatPersonName(runtime, scope, person)}" of that group is in too many teams to join another`,
    );
  }

  // Anyone may be able to choose a name at another mount, so such a login counts only if the lead names its mount.
  const mounts = mount === '' ? { includes: (one: string) => one === 'userpass' } : { only: mount };
  const entity = requireAtMostOne(name, listEntitiesNamed(runtime, scope, name, mounts));
  const requests = new NestedRequests(runtime, call);
  const login = await findUserpassLogin(requests, name);
  if (entity !== undefined) {
    const isPrepared = login?.exists === false && login.ownerId === entity.id && entity.aliasIds.length === 1;
    if (isPrepared)
      throw createRefusal(`the name "${name}" is prepared for someone; only lockstep user invite can invite it`);
    requireAddable(runtime, call, team, { entity, request });
    return join(runtime, call, team, { name, id: entity.id, group });
  }
  if (mount !== '')
    throw new LockstepError('not-found', `nobody has logged in as "${name}" at that mount; ask her to log in once`);
  if (login?.exists !== true) return await invite(runtime, call, team, { ...request, joined: group });

  // The user has never logged in. Her first login would create the same entity.
  const alias = { name: name.toLowerCase(), mount_accessor: login.accessor };
  const { canonical_id: entityId } = await requests.write('identity/entity-alias', alias);
  assert(typeof entityId === 'string', 'an entity was created');
  return { ...join(runtime, call, team, { name, id: entityId, group }), parentFacts: await requests.finish() };
}

/** Returns undefined if the name cannot be that of a user. */
async function findUserpassLogin(
  requests: NestedRequests,
  name: string,
): Promise<{ readonly accessor: string; readonly exists: boolean; readonly ownerId: string | undefined } | undefined> {
  const { runtime, scope, call } = requests;
  const path = `auth/userpass/users/${name.toLowerCase()}`;
  const accessor = usernamePattern.test(name)
    ? findTarget(runtime, scope, 'read', path)?.mount.view.accessor
    : undefined;
  if (accessor === undefined) return undefined;
  const alias = findAliasByName(call.state, { mountAccessor: accessor, name, isGroupAlias: false });
  return { accessor, exists: (await requests.read(path)) !== undefined, ownerId: alias?.ownerId };
}

function requireAddable(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  { entity, request }: { readonly entity: Entity; readonly request: AddRequest },
): void {
  if (entity.isDisabled || isEntityContained(runtime, getCallScope(call), entity.id))
    throw createRefusal(`"${request.name}" is contained or disabled; ask an administrator`);
  // It may be another team's, which could no longer change a service whose entity is in a group.
  const machine = findMachine(call.state, entity);
  if (machine !== undefined)
    throw createRefusal(`"${request.name}" is a ${machine.kind}, which gets its secrets from a service's definition`);
  const origin = entity.teamOrigin;
  if (origin === undefined || origin.isConfirmed || origin.leadsGroupId === team.leads.id) return;
  const isInTeam = readStoredGroupIds(call.state, entity.id).some((id) => team.all.some((group) => group.id === id));
  if (!isInTeam && request.invited_by !== origin.team)
    throw new LockstepError(
      'failed-precondition',
      `${describeUnconfirmed(entity)}; ask the person whether she chose its password`,
      { subcode: 'needs-invited-by', hint: `if she did, pass --invited-by=${origin.team}` },
    );
}

function join(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  { name, id: memberId, group }: { readonly name: string; readonly id: string; readonly group: Group },
): Decision<IdentityFact> {
  const direct = listDirectGroups(call.state, memberId);
  const membership = describeMembership(team, [group.name, ...direct.map((one) => one.name)]);
  if (direct.some(({ id }) => id === group.id))
    return { reply: { data: { name, state: 'unchanged', ...membership } satisfies AddedPerson } };
  const gained = resolveDescendantGroups(call.state, [group.id]).groups;
  if (gained.some(({ id }) => id === memberId))
    throw createRefusal(`"${group.name}" is a member of "${name}", so it cannot also contain that group`);
  if (!hasRoomForTeam(runtime, getCallScope(call), memberId))
    throw createRefusal(`"${name}" is in too many teams or groups to join another; she must first leave one`);
  return {
    facts: buildMembershipChange(group, { added: [memberId] }, call.now),
    reply: { data: { name, state: 'added', ...membership } satisfies AddedPerson },
  };
}

async function invite(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  { joined, ttl, members, ...request }: AddRequest & { readonly joined: Group },
): Promise<Decision<IdentityFact>> {
  if (!usernamePattern.test(request.name)) throw fieldError('name', usernameRule);
  const name = request.name.toLowerCase();
  const stored = readUserInvitation(call.state, name);
  const pending = stored !== undefined && findAuthor(runtime, call, stored) !== undefined ? stored : undefined;
  if (pending !== undefined && pending.teamOrigin?.leadsGroupId !== team.leads.id)
    throw createRefusal(`someone else has invited "${name}"; add her after she has accepted that invitation`);
  if (stored === undefined && (await listTeamInvitations(runtime, call, team)).length >= invitationsPerTeamMax)
    throw createRefusal(
      `the team has ${invitationsPerTeamMax} pending invitations, which is the maximum; withdraw one with lockstep team remove`,
    );
  // The new invitation replaces the pending one and keeps its roles, but a member's invitation never makes a lead.
  const kept = pending?.groups.filter((one) => joined.id !== team.members.id || one !== team.leads.name) ?? [];
  const groups = team.all.map((one) => one.name).filter((one) => one === joined.name || kept.includes(one));
  const terms = { name, groups, ttl, team: team.name, leadsGroupId: team.leads.id };
  const added: AddedPerson = { name, state: 'invited', ...describeMembership(team, groups) };
  return await inviteToTeam(runtime, call, terms, { ...added, members });
}

const createRefusal = (message: string): LockstepError => new LockstepError('failed-precondition', message);
