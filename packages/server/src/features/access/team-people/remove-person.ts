// A removal is one transaction, which also starts the revocation of her leases and certificates. The leader finishes
// it, as it would after a crash.
import { listAccessRequestIds, readAccessRequest } from '@lockstep/auth/identity/access-grants/records';
import type { Entity, Group, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { buildMembershipChange } from '@lockstep/auth/identity/membership-change';
import {
  listDirectGroups,
  readAlias,
  readEntity,
  readGroup,
  resolveDescendantGroups,
} from '@lockstep/auth/identity/read-identity';
import { readUserInvitation } from '@lockstep/auth/identity/user-invitations';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { shell } from '@lockstep/contract/command-line';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { getStringArrayField } from '@lockstep/contract/json';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import type { RemovedPerson } from '@lockstep/reports/team-people';
import { getScanState, scanLeases, scanScopes } from '../../../background/credential-scans.ts';
import { findTarget, NestedRequests } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { listDirectMemberIds } from '../../../request/teams/group-members.ts';
import { buildChange, toEnded } from '../access-grants/changes.ts';
import { findLeaseOwner, getLeasePath } from '../sources/lease-permission.ts';
import { startRevocation } from './certificates.ts';
import { listEntitiesNamed, requireAtMostOne, requireExternalGroup } from './find-person.ts';
import { listTeamInvitations } from './list-people.ts';
import { isOwnedPath, type PersonSelector, selectGroup, type TeamGroups } from './team-groups.ts';

/** Maximum leases that the transaction marks. The leader's check of all leases' sources finds the rest. */
const leasesPerRemovalMax = 1_000;

/** The API folders in which a team's roles issue leases. Other teams' leases must not slow a removal. */
const leasingFolders = ['database/creds/', 'pki/issue/', 'pki/sign/'];

const nothingRemoved = {
  id: '',
  environments: [],
  groups: [],
  ended_requests: 0,
  revoked_leases: 0,
  revoked_certificates: 0,
  may_have_more_certificates: false,
  ended_invitations: [],
  is_login_deleted: false,
} as const;

export interface RemoveRequest extends PersonSelector {
  /** Selects one of the entities that have the name. Empty for any. */
  readonly id: string;
  /** True if `name` is that of an invitation. */
  readonly invitation: boolean;
}

/** One removal from a team, or from one role in it. */
interface Removal {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly team: TeamGroups;
  readonly request: RemoveRequest;
  /** The group of that role. Undefined for a departure. */
  readonly only: Group | undefined;
}

/** Removes a person, an external group or an invitation. Removing someone who has already left changes nothing. */
export async function removePerson(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  request: RemoveRequest,
): Promise<Decision<IdentityFact>> {
  if (request.id !== '' && (request.group || request.invitation)) throw fieldError('id', 'applies only to a person');
  if (request.invitation && (request.group || request.auth_mount !== ''))
    throw fieldError('invitation', 'cannot be combined with group or auth_mount');
  const removal = { runtime, call, team, request, only: selectGroup(team, request) };
  if (request.group) {
    const { facts, summary } = await leaveGroups(removal, requireExternalGroup(call, request.name).id);
    return { facts, reply: { data: summary } };
  }
  const entity = request.invitation ? undefined : findPerson(removal);
  return entity === undefined ? withdrawInvitation(removal) : await removeEntity(removal, entity);
}

/** Prefers the people of the team to others with the same name. */
function findPerson({ runtime, call, team, request }: Removal): Entity | undefined {
  const { name, auth_mount: only } = request;
  const named = listEntitiesNamed(runtime, getCallScope(call), name, only === '' ? { includes: () => true } : { only });
  if (request.id !== '') {
    const entity = named.find(({ id }) => id === request.id);
    if (entity !== undefined) return entity;
    throw new LockstepError(
      'not-found',
      `nobody named "${name}" has that ID; see ${shell`lockstep team show ${team.name}`}`,
    );
  }
  const members = named.filter(({ id }) => listTeamGroupsOf(call, team, id).length > 0);
  const isInvited = readUserInvitation(call.state, name.toLowerCase())?.teamOrigin?.leadsGroupId === team.leads.id;
  return requireAtMostOne(name, members.length > 0 || isInvited ? members : named);
}

/** Lists the team's groups to which an entity or group belongs, directly or not. */
function listTeamGroupsOf({ state }: Call, team: TeamGroups, memberId: string): readonly Group[] {
  const { groups } = resolveDescendantGroups(state, [memberId]);
  return team.all.filter((group) => groups.some(({ id }) => id === group.id));
}

function withdrawInvitation({ call, team, request, only }: Removal): Decision<IdentityFact> {
  const name = request.name.toLowerCase();
  if (readUserInvitation(call.state, name)?.teamOrigin?.leadsGroupId !== team.leads.id)
    throw new LockstepError(
      'not-found',
      `the team has ${request.invitation ? 'no invitation' : 'nobody'} named "${request.name}"; see ${shell`lockstep team show ${team.name}`}`,
    );
  if (only !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `"${name}" is only invited; remove her from the team, and add her again`,
    );
  const summary: RemovedPerson = { ...nothingRemoved, name, ended_invitations: [name] };
  return { facts: [{ type: 'userInvitationRemoved', name }], reply: { data: summary } };
}

/** Ends the direct memberships. A former lead stays a member, without the admissions that she could give herself. */
async function leaveGroups(
  removal: Removal,
  memberId: string,
): Promise<{ readonly facts: readonly IdentityFact[]; readonly summary: RemovedPerson }> {
  const { call, team, request, only } = removal;
  const direct = listDirectGroups(call.state, memberId);
  const held = team.all.filter((group) => direct.some(({ id }) => id === group.id));
  const isDemoted = request.lead && held.includes(team.leads);
  const left = held.filter((group) => only === undefined || group === only || (isDemoted && group !== team.members));
  const facts = left.flatMap((group) => buildMembershipChange(group, { removed: [memberId] }, call.now));
  if (left.some(({ id }) => id === team.leads.id)) {
    await requireOtherLead(removal, memberId);
    if (only !== undefined) facts.push(...buildMembershipChange(team.members, { added: [memberId] }, call.now));
  }
  const lost = team.environments.filter(({ isOpen, group }) => (request.lead ? !isOpen : group.id === only?.id));
  const summary = {
    ...nothingRemoved,
    name: request.name,
    id: memberId,
    environments: lost.map(({ name }) => name),
    groups: left.map(({ name }) => name),
  };
  return { facts, summary };
}

/** The request has read the group of leads, and each removal stores it, so two leads cannot leave at the same time. */
async function requireOtherLead({ runtime, call, team, request }: Removal, memberId: string): Promise<void> {
  if (call.caller?.hasSudo === true) return;
  const state = getScanState(runtime, call.mount.id);
  const canLead = (id: string): boolean =>
    id !== memberId && (readEntity(state, id)?.isDisabled === false || readGroup(state, id) !== undefined);
  if ((await listDirectMemberIds(state, team.leads)).some(canLead)) return;
  throw new LockstepError(
    'failed-precondition',
    `"${request.name}" is the last lead; first add another with ${shell`lockstep team add ${team.name} NAME --lead`}, or ask an administrator`,
  );
}

async function removeEntity(removal: Removal, entity: Entity): Promise<Decision<IdentityFact>> {
  const { runtime, call, team, request, only } = removal;
  const { facts, summary } = await leaveGroups(removal, entity.id);
  const wasInTeam = listTeamGroupsOf(call, team, entity.id).length > 0;
  // A removal from a role that she does not have must not end what she has through another.
  if (only === undefined ? !wasInTeam : summary.groups.length === 0) return { reply: { data: summary } };

  const ends = only === undefined ? endAccessRequests(removal, entity) : [];
  const invitations = only === undefined || request.lead ? await listTeamInvitations(runtime, call, team) : [];
  const withdrawn = invitations.filter(({ teamOrigin }) => teamOrigin?.inviterId === entity.id).map(({ name }) => name);
  const requests = new NestedRequests(runtime, call);
  const { environments } = summary;
  // A former lead of a team without a protected environment loses no role.
  const losesRoles = only === undefined || environments.length > 0;
  const entityIds = new Set([entity.id, ...entity.mergedIds]);
  const certificates = losesRoles ? await startRevocation({ runtime, call, team, environments, entityIds }) : undefined;
  const leaseIds = losesRoles ? await listLeaseIds(removal, entity, environments) : [];
  if (leaseIds.length > 0)
    requests.record(requests.scope.mounts.lease, leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: leaseIds }));
  const loginPath = only === undefined ? await findDisposableLogin(requests, team, entity) : undefined;
  if (loginPath !== undefined) await requests.delete(loginPath);
  const data: RemovedPerson = {
    ...summary,
    ...certificates?.summary,
    ended_requests: ends.length,
    revoked_leases: leaseIds.length,
    ended_invitations: withdrawn,
    is_login_deleted: loginPath !== undefined,
  };
  return {
    facts: [
      ...facts,
      ...ends.flatMap((end) => end.facts),
      ...withdrawn.map((name): IdentityFact => ({ type: 'userInvitationRemoved', name })),
      ...(loginPath === undefined ? [] : [{ type: 'entityRemoved', id: entity.id } as const]),
    ],
    parentFacts: [
      ...ends.flatMap((end) => end.parentFacts),
      ...(certificates?.facts ?? []),
      ...(await requests.finish()),
    ],
    events: ends.flatMap((end) => end.events),
    reply: { data, warnings: describeRemainingMemberships(removal, entity) },
  };
}

function endAccessRequests({ call, team }: Removal, entity: Entity): readonly ReturnType<typeof buildChange>[] {
  return listAccessRequestIds(call.state, entity.id)
    .flatMap((id) => readAccessRequest(call.state, id) ?? [])
    .filter(({ endedMs, groupId }) => endedMs === 0 && team.all.some(({ id }) => id === groupId))
    .map((one) => buildChange(call, 'end', toEnded(one, 'the requester left the team', getLogTimeMs(call))));
}

/** Lists the leases that her own tokens have from the roles of the team, or of some of its environments. */
async function listLeaseIds(
  { runtime, call, team }: Removal,
  entity: Entity,
  environments: readonly string[],
): Promise<readonly string[]> {
  const scope = getCallScope(call);
  const ids: string[] = [];
  for (const folder of leasingFolders)
    for await (const { lease } of scanLeases(runtime, call, scope, `${folder}${team.name}-`)) {
      if (!isOwnedPath(team, environments, getLeasePath(lease))) continue;
      if (findLeaseOwner(runtime, lease)?.entityId !== entity.id) continue;
      if (ids.push(lease.id) === leasesPerRemovalMax) return ids;
    }
  return ids;
}

/** Returns the API path of her login, if this team's invitation created it, and it has no other use. */
async function findDisposableLogin(
  requests: NestedRequests,
  team: TeamGroups,
  entity: Entity,
): Promise<string | undefined> {
  const { runtime, scope, call } = requests;
  if (entity.teamOrigin?.leadsGroupId !== team.leads.id || entity.policies.length > 0) return undefined;
  // A disabled or merged entity keeps its name reserved, and carries an administrator's decision.
  if (entity.aliasIds.length !== 1 || entity.isDisabled || entity.mergedIds.length > 0) return undefined;
  for await (const { mounts } of scanScopes(runtime, scope)) {
    const state = mounts.identity === call.mount.id ? call.state : getScanState(runtime, mounts.identity);
    if (listDirectGroups(state, entity.id).some((group) => !team.all.some(({ id }) => id === group.id)))
      return undefined;
  }
  const alias = readAlias(call.state, entity.aliasIds[0] ?? '');
  const path = `auth/userpass/users/${alias?.name}`;
  if (findTarget(runtime, scope, 'read', path)?.mount.view.accessor !== alias?.mountAccessor) return undefined;
  const user = await requests.read(path);
  return user?.['invited'] === true && getStringArrayField(user, 'token_policies').length === 0 ? path : undefined;
}

/** An identity provider or an administrator decides the members of a group that belongs to the team. */
function describeRemainingMemberships({ call, team, request, only }: Removal, entity: Entity): readonly string[] {
  const isAffected = (group: Group): boolean => only === undefined || group.id === only.id;
  return listDirectGroups(call.state, entity.id)
    .filter((group) => !team.all.some(({ id }) => id === group.id))
    .filter((group) => listTeamGroupsOf(call, team, group.id).some(isAffected))
    .map(
      ({ name }) => `${request.name} STILL HAS ACCESS through the group "${name}"; have her removed from that group`,
    );
}
