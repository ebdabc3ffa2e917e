// A team as the routes for its people see it: its groups, and the paths of its environments.
import type { Group } from '@lockstep/auth/identity/facts.generated';
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { shell } from '@lockstep/contract/command-line';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { TeamMembership } from '@lockstep/reports/team-people';
import { getServicePath } from '@lockstep/service/names';
import { getTeamGroupName, getTeamPath, parseOwnedPath } from '@lockstep/service/team-names';
import type { TeamEnvironment } from '../../../apply/services/facts.generated.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import { findTeam } from '../../../request/teams/find-team.ts';

export interface TeamGroups {
  readonly name: string;
  readonly leads: Group;
  readonly members: Group;
  readonly environments: readonly (TeamEnvironment & { readonly group: Group })[];
  readonly all: readonly Group[];
}

/** The fields of a request that name a person or an external group, and perhaps one role. */
export interface PersonSelector {
  readonly name: string;
  /** True if `name` is that of an external group. */
  readonly group: boolean;
  /** The mount at which the person logs in with `name`, or empty. */
  readonly auth_mount: string;
  readonly lead: boolean;
  /** Empty, or the name of an environment. */
  readonly environment: string;
}

/**
 * Returns undefined if there is no such team.
 *
 * @throws {LockstepError} `failed-precondition` if one of its groups is missing.
 */
export function readTeamGroups(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  name: string,
): TeamGroups | undefined {
  const team = findTeam(runtime, scope, name);
  if (team === undefined) return undefined;
  const requireGroup = (part: string): Group => {
    const group = findGroupByName(runtime.state(scope.mounts.identity), getTeamGroupName(name, part));
    if (group !== undefined) return group;
    throw new LockstepError(
      'failed-precondition',
      `the group "${getTeamGroupName(name, part)}" is missing; to repair the team, run ${shell`lockstep write -f ${getTeamPath(name)}`}`,
    );
  };
  const leads = requireGroup('leads');
  const members = requireGroup('members');
  const environments = team.environments.map((one) => ({ ...one, group: requireGroup(one.name) }));
  return { name, leads, members, environments, all: [leads, members, ...environments.map(({ group }) => group)] };
}

/** Returns the role of a direct member of the named groups. */
export function describeMembership(team: TeamGroups, groupNames: readonly string[]): TeamMembership {
  const otherRole = groupNames.includes(team.members.name) ? 'member' : 'guest';
  return {
    role: groupNames.includes(team.leads.name) ? 'lead' : otherRole,
    environments: team.environments.filter(({ group }) => groupNames.includes(group.name)).map(({ name }) => name),
  };
}

/** Returns the group of the role that a request names, or undefined if it names none. */
export function selectGroup(team: TeamGroups, request: PersonSelector): Group | undefined {
  if (request.group && request.auth_mount !== '') throw fieldError('auth_mount', 'does not apply to a group');
  if (request.environment === '') return request.lead ? team.leads : undefined;
  if (request.lead) throw fieldError('environment', 'does not apply to a lead, who has every environment');
  return requireEnvironment(team, 'environment', request.environment).group;
}

/** @throws {LockstepError} `invalid-input`, naming `field`, if the team has no such environment. */
export function requireEnvironment(team: TeamGroups, field: string, name: string): TeamGroups['environments'][number] {
  const found = team.environments.find((one) => one.name === name);
  if (found !== undefined) return found;
  throw fieldError(field, `must be one of ${team.environments.map((one) => one.name).join(', ')}`);
}

/** Returns the named environments. No names stand for all. */
export function selectEnvironments(team: TeamGroups, names: readonly string[]): TeamGroups['environments'] {
  return team.environments.filter(({ name }) => names.length === 0 || names.includes(name));
}

/** Reports whether an API path belongs to one of the named environments. No names stand for all. */
export function isOwnedPath(team: TeamGroups, names: readonly string[], apiPath: string): boolean {
  const owner = parseOwnedPath(apiPath);
  return selectEnvironments(team, names).some(
    ({ name, adoptedServices }) =>
      (owner?.team === team.name && owner.environment === name) ||
      adoptedServices.some((service) => getServicePath(service) === apiPath),
  );
}
