// The rules for a change of a team's record. Some bind every caller, and the others keep a lead within her team.
import { isDeepStrictEqual } from 'node:util';
import { enrollmentRulePrefix } from '@lockstep/auth/identity/hosts/records';
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { LockstepError } from '@lockstep/contract/errors';
import { compilePolicy } from '@lockstep/policy/compile';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import { getEnrollmentRulePath } from '@lockstep/service/names';
import { getLoginMount } from '@lockstep/service/places';
import {
  getEnvironmentFolder,
  getTeamGroupName,
  getTeamPath,
  parseOwnedName,
  teamRoles,
} from '@lockstep/service/team-names';
import {
  teamEnvironmentCodec,
  type TeamEnvironment,
  type TeamRecord,
} from '../../../apply/services/facts.generated.ts';
import {
  adoptedServicePrefix,
  claimCountKey,
  findAdoptingEnvironment,
  serviceCountKey,
  servicePrefix,
} from '../../../apply/services/records.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';
import { findEnvironmentOfName } from '../../../request/teams/find-team.ts';
import { findPersonWithoutRoomToGrow } from '../../../request/teams/team-room.ts';
import { formatPersonName } from '../users/login-names.ts';
import { expandTeam } from './expand-team.ts';
import {
  isServiceOwner,
  listKeys,
  listOwnedHostGroups,
  listOwnedNames,
  listOwnedRoles,
  listOwnedServices,
} from './owned-objects.ts';

/** The collections whose roles belong to an environment by their names. */
const roleCollections = ['database/roles', 'database/static-roles', 'pki/roles'];

/** @throws {LockstepError} `denied` if the change needs `sudo`; `failed-precondition` if it breaks an invariant. */
export async function reviewChange(
  requests: NestedRequests,
  team: TeamRecord,
  before: TeamRecord | undefined,
): Promise<void> {
  const hasSudo = requests.call.caller?.hasSudo === true;
  const earlier = before?.environments ?? [];
  for (const environment of team.environments) {
    const old = earlier.find(({ name }) => name === environment.name);
    // The scans for a new environment's names do not notice one that is created before the commit, and the count does.
    if (old === undefined) requests.runtime.state(requests.scope.mounts.service).version(claimCountKey);
    if (!hasSudo) requireLeadSettings(team.name, environment, earlier);
    if (!hasSudo && old === undefined) await requireUnclaimedNames(requests, team.name, environment);
    if (old === undefined) await requireNoForeignService(requests, team.name, environment);
    requireOwnHostGroups(requests, team, environment, old);
    requireSingleOwner(requests, team, environment);
    requireKeptAdoptions(requests, team.name, environment, old);
  }
  for (const old of earlier) {
    if (team.environments.some(({ name }) => name === old.name)) continue;
    // A lead could otherwise remove the limits by deleting the environment and adding it again.
    if (!hasSudo) requireLeadSettings(team.name, { ...teamEnvironmentCodec.initial, name: old.name }, earlier);
    await requireUnusedEnvironment(requests, team.name, old);
  }
  if (before !== undefined) await requireRoomForPeople(requests, team, before);
}

/** A new or opened environment adds to the policies of the team's people, who need room for their other teams too. */
async function requireRoomForPeople(
  { runtime, scope }: NestedRequests,
  team: TeamRecord,
  before: TeamRecord,
): Promise<void> {
  for (const role of teamRoles) {
    const name = getTeamGroupName(team.name, role);
    const bytes = measurePolicies(team, name) - measurePolicies(before, name);
    const group = bytes > 0 ? findGroupByName(runtime.state(scope.mounts.identity), name) : undefined;
    const person = group && (await findPersonWithoutRoomToGrow(runtime, scope, group.id, bytes));
    if (person !== undefined)
      throw new LockstepError(
        'failed-precondition',
        `"${formatPersonName(runtime, scope, person)}" is in too many teams to get further environments; first remove her from one`,
      );
  }
}

/** Returns the size of the policies that a team gives to the members of one of its groups. */
function measurePolicies(team: TeamRecord, group: string): number {
  return expandTeam(team)
    .filter(({ name, subgroups }) => name === group || subgroups.includes(group))
    .reduce((sum, { policyText }) => sum + compilePolicy(policyText).size, 0);
}

/** @throws {LockstepError} `failed-precondition` if the environment has services or hosts. */
export async function requireUnusedEnvironment(
  { runtime, scope }: NestedRequests,
  team: string,
  environment: TeamEnvironment,
): Promise<void> {
  const name = getTeamGroupName(team, environment.name);
  // A scan does not notice a service or host group that is created before the commit, and the counts do.
  runtime.state(scope.mounts.service).version(serviceCountKey);
  runtime.state(scope.mounts.service).version(claimCountKey);
  const [service] = await listOwnedServices(runtime, scope, name);
  if (service !== undefined) throw createRefusal(name, `still has the service "${service}"; delete its services first`);
  const group = (await listOwnedHostGroups(runtime, scope, name)).find(({ hasHosts }) => hasHosts);
  if (group !== undefined) throw createRefusal(name, `still has hosts in the group "${group.name}"; remove them first`);
}

/**
 * A CI job or a pod receives only the environment's own secrets, so a lead may name any. A foreign host group would
 * run her program's files on another team's machines, and another auth mount may trust an issuer that is not for teams.
 */
function requireLeadSettings(team: string, environment: TeamEnvironment, earlier: readonly TeamEnvironment[]): void {
  const name = getTeamGroupName(team, environment.name);
  const old = earlier.find((one) => one.name === environment.name) ?? teamEnvironmentCodec.initial;
  const settings = {
    policies: 'policies',
    token_bound_cidrs: 'tokenBoundCidrs',
    token_max_ttl: 'tokenMaxTtlSeconds',
    services: 'adoptedServices',
  } as const;
  for (const [field, key] of Object.entries(settings))
    if (!isDeepStrictEqual(environment[key], old[key]))
      throw createSudoDenial(team, `changing the ${field} of "${name}"`);

  const approvedGroups = listHostPatterns(old);
  for (const group of listHostPatterns(environment))
    if (group !== name && !group.startsWith(`${name}-`) && !approvedGroups.includes(group))
      throw createSudoDenial(team, `the host group "${group}" does not belong to "${name}", so adding it`);

  const approvedMounts = earlier.flatMap(listPlaces).map(getLoginMount);
  for (const place of listPlaces(environment)) {
    if ('hosts' in place) continue;
    const { mount: _, ...atDefaultMount } = place;
    const mount = getLoginMount(place);
    if (mount !== getLoginMount(atDefaultMount) && !approvedMounts.includes(mount))
      throw createSudoDenial(team, `the team's first place at ${mount}`);
  }
}

/** An environment owns whatever has its names, so a lead could otherwise take `shop-admin` by adding `admin`. */
async function requireUnclaimedNames(
  requests: NestedRequests,
  team: string,
  environment: TeamEnvironment,
): Promise<void> {
  const claimed = await findClaimedObject(requests, team, environment.name);
  if (claimed !== undefined)
    throw createSudoDenial(
      team,
      `the new environment "${environment.name}" would own ${claimed}, which exists, so adding it`,
    );
}

async function findClaimedObject(
  requests: NestedRequests,
  team: string,
  environment: string,
): Promise<string | undefined> {
  const { runtime, scope, call } = requests;
  const name = getTeamGroupName(team, environment);
  const entries = await listKeys(runtime, call, `secret/metadata/${team}/`);
  if (entries.includes(environment) || entries.includes(`${environment}/`))
    return getEnvironmentFolder({ team, environment });
  for (const collection of roleCollections) {
    const role = (await listOwnedRoles(runtime, call, collection, name))[0];
    if (role !== undefined) return `${collection}/${role}`;
  }
  const [service] = await listOwnedNames(runtime.state(scope.mounts.service), servicePrefix, name);
  if (service !== undefined) return `the service "${service}"`;
  const [group] = await listOwnedHostGroups(runtime, scope, name);
  if (group !== undefined) return `the host group "${group.name}"`;
  const [rule] = await listOwnedNames(runtime.state(scope.mounts.identity), enrollmentRulePrefix, name);
  return rule === undefined ? undefined : getEnrollmentRulePath(rule);
}

/** The people of a new environment could otherwise invite a host that receives the secrets of another owner. */
async function requireNoForeignService(
  { runtime, scope }: NestedRequests,
  team: string,
  environment: TeamEnvironment,
): Promise<void> {
  const name = getTeamGroupName(team, environment.name);
  const state = runtime.state(scope.mounts.service);
  for (const group of await listOwnedHostGroups(runtime, scope, name)) {
    const [service] = group.services;
    if (service !== undefined)
      throw createRefusal(
        name,
        `would own the host group "${group.name}", which runs the service "${service}" of another owner; move that service, or choose another name`,
      );
  }
  const [adopted] = await listOwnedNames(state, adoptedServicePrefix, name);
  if (adopted !== undefined)
    throw createRefusal(
      name,
      `would own the service "${adopted}", which belongs to "${findAdoptingEnvironment(state, adopted)}"; choose another name`,
    );
}

function requireOwnHostGroups(
  { runtime, scope }: NestedRequests,
  team: TeamRecord,
  environment: TeamEnvironment,
  old: TeamEnvironment | undefined,
): void {
  const name = getTeamGroupName(team.name, environment.name);
  const kept = old === undefined ? [] : listHostPatterns(old);
  for (const group of listHostPatterns(environment)) {
    const owner = findOwner({ runtime, scope }, team, group);
    if (owner !== undefined && owner !== name && !kept.includes(group))
      throw createRefusal(name, `cannot run on the host group "${group}", which runs only the services of "${owner}"`);
  }
}

function requireSingleOwner(requests: NestedRequests, team: TeamRecord, environment: TeamEnvironment): void {
  const name = getTeamGroupName(team.name, environment.name);
  const state = requests.runtime.state(requests.scope.mounts.service);
  for (const service of environment.adoptedServices) {
    const sibling = team.environments.find((one) => one !== environment && one.adoptedServices.includes(service));
    const stored = findAdoptingEnvironment(state, service);
    const owner =
      findOwner(requests, team, service) ??
      (sibling && getTeamGroupName(team.name, sibling.name)) ??
      (stored?.startsWith(`${team.name}-`) === false ? stored : undefined);
    if (owner !== undefined)
      throw createRefusal(name, `cannot adopt the service "${service}", which belongs to "${owner}"`);
  }
}

/** A service that its environment has given up could no longer be changed or found through the team. */
function requireKeptAdoptions(
  { runtime, scope }: NestedRequests,
  team: string,
  environment: TeamEnvironment,
  old: TeamEnvironment | undefined,
): void {
  const name = getTeamGroupName(team, environment.name);
  const service = old?.adoptedServices.find(
    (one) => !environment.adoptedServices.includes(one) && isServiceOwner(runtime, scope, name, one),
  );
  if (service !== undefined)
    throw createRefusal(name, `still owns the service "${service}"; first delete it, or change its owner`);
}

/** Returns the full name of the environment that owns a name once `team` is stored. */
function findOwner(
  { runtime, scope }: Pick<NestedRequests, 'runtime' | 'scope'>,
  team: TeamRecord,
  name: string,
): string | undefined {
  const parsed = parseOwnedName(name);
  if (parsed?.team !== team.name) return findEnvironmentOfName(runtime, scope, name)?.group;
  const exists = team.environments.some((one) => one.name === parsed.environment);
  return exists ? getTeamGroupName(team.name, parsed.environment) : undefined;
}

const listPlaces = ({ placesJson }: TeamEnvironment): readonly ServicePlace[] => JSON.parse(placesJson || '[]');

const listHostPatterns = (environment: TeamEnvironment): readonly string[] =>
  listPlaces(environment).flatMap((place) => listPlaceGroups(place));

const createRefusal = (environment: string, problem: string): LockstepError =>
  new LockstepError('failed-precondition', `environment "${environment}" ${problem}`);

const createSudoDenial = (team: string, change: string): LockstepError =>
  new LockstepError('denied', `permission denied: ${change} needs sudo on ${getTeamPath(team)}; ask an administrator`);
