// What the invitation of a team may do. It is checked when the invitation is written, and again when it is accepted.
import type { Group, TeamOrigin } from '@lockstep/auth/identity/facts.generated';
import { findGroupByName, resolveDescendantGroups } from '@lockstep/auth/identity/read-identity';
import { LockstepError } from '@lockstep/contract/errors';
import { defaultPolicyName } from '@lockstep/policy/built-in';
import { readPolicies } from '@lockstep/policy/read-policy';
import { getTeamGroupName, getTeamPath } from '@lockstep/service/team-names';
import { findTeamOfGroup } from '../../../request/teams/find-team.ts';
import { requireFreeName } from './free-name.ts';
import { listLoginsNamed } from './login-names.ts';
import type { UserRequests } from './user-requests.ts';

/** The start of the names that the server gives to entities. */
const reservedNames = /^(?:host-|entity_)/;

/** Returns the path on which a lead has `update`, and on which the author of a team's invitation needs it. */
export const getAddPersonPath = (team: string): string => `${getTeamPath(team)}/people/add`;

/**
 * Checks that an invitation gives nothing but memberships of its team, and returns the groups to join.
 *
 * @throws {LockstepError} `failed-precondition` otherwise.
 */
export async function validateTeamInvitation(
  user: UserRequests,
  origin: TeamOrigin,
  groupNames: readonly string[],
): Promise<readonly Group[]> {
  const { name, entity, requests } = user;
  const { runtime, scope, call } = requests;
  const groups = groupNames
    .filter((group) => findTeamOfGroup(runtime, scope, group)?.name === origin.team)
    .flatMap((group) => findGroupByName(call.state, group) ?? []);
  const leads = findGroupByName(call.state, getTeamGroupName(origin.team, 'leads'));
  if (leads?.id !== origin.leadsGroupId || groups.length !== groupNames.length)
    throw createRefusal(`the team "${origin.team}" or one of its environments has been deleted`);
  if (reservedNames.test(name)) throw createRefusal(`the name "${name}" is reserved for machines; choose another`);
  await requireFreeName(user);
  if (entity !== undefined)
    throw createRefusal(`the name "${name}" is prepared for someone; only lockstep user invite can invite it`);
  const [login] = listLoginsNamed(runtime, scope, name);
  if (login !== undefined)
    throw new LockstepError('failed-precondition', `the name "${name}" is in use at auth/${login.mount}`, {
      subcode: 'needs-auth-mount',
      hint: `to add that person, pass --auth-mount=${login.mount}`,
    });
  const policy = origin.isConfirmed ? undefined : findPolicyThatUsesName(user, groups);
  if (policy !== undefined)
    throw createRefusal(
      `the policy "${policy}" grants paths by a person's name, so only an administrator can invite a new person`,
    );
  return groups;
}

/** Whoever chooses the name would also choose the paths of such a policy, such as those of a former colleague. */
function findPolicyThatUsesName({ requests }: UserRequests, groups: readonly Group[]): string | undefined {
  const { runtime, scope, call } = requests;
  const ids = groups.map(({ id }) => id);
  const parents = resolveDescendantGroups(call.state, ids).groups;
  const names = new Set([defaultPolicyName, ...[...groups, ...parents].flatMap(({ policies }) => policies)]);
  const usesName = ({ text }: { readonly text: string }): boolean =>
    text !== 'identity/entity/name/{{identity.entity.name}}' &&
    /\{\{\s*identity\.entity\.(?:name|aliases\.[^.]+\.(?:name|metadata))/.test(text);
  const state = runtime.state(scope.mounts.policy);
  return [...names].find((name) => readPolicies(state, [name]).some(({ policy }) => policy.templates.some(usesName)));
}

const createRefusal = (message: string): LockstepError => new LockstepError('failed-precondition', message);
