// Finds the stored team or environment to which a name belongs. features/access/teams/feature.ts defines the terms.
import {
  type EnvironmentName,
  getTeamGroupName,
  parseOwnedName,
  parseOwnedPath,
  teamRoles,
} from '@lockstep/service/team-names';
import type { TeamEnvironment, TeamRecord } from '../../apply/services/facts.generated.ts';
import { findAdoptingEnvironment, readTeam } from '../../apply/services/records.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

type Reader = Pick<StateReader, 'state'>;
type Mounts = Pick<Scope, 'mounts'>;

export interface FoundEnvironment {
  readonly team: TeamRecord;
  readonly environment: TeamEnvironment;
  /** The environment's full name, such as `shop-staging`, which is the name of its group. */
  readonly group: string;
}

export function findTeam(runtime: Reader, scope: Mounts, name: string): TeamRecord | undefined {
  return readTeam(runtime.state(scope.mounts.service), name);
}

export function findEnvironment(
  runtime: Reader,
  scope: Mounts,
  name: EnvironmentName | undefined,
): FoundEnvironment | undefined {
  const team = name && findTeam(runtime, scope, name.team);
  const environment = team?.environments.find((one) => one.name === name?.environment);
  return team && environment && { team, environment, group: getTeamGroupName(team.name, environment.name) };
}

/** Returns the environment that owns a host group, database role or PKI role. */
export function findEnvironmentOfName(runtime: Reader, scope: Mounts, name: string): FoundEnvironment | undefined {
  return findEnvironment(runtime, scope, parseOwnedName(name));
}

/** Returns the environment that owns a service, by its name or by adoption. The service need not exist. */
export function findEnvironmentOfService(runtime: Reader, scope: Mounts, name: string): FoundEnvironment | undefined {
  const adopting = findAdoptingEnvironment(runtime.state(scope.mounts.service), name);
  return findEnvironmentOfName(runtime, scope, adopting ?? name);
}

/** Returns the environment that owns an API path. */
export function findEnvironmentOfPath(runtime: Reader, scope: Mounts, apiPath: string): FoundEnvironment | undefined {
  const [, service] = /^sys\/services\/([^/]+)/.exec(apiPath) ?? [];
  if (service !== undefined) return findEnvironmentOfService(runtime, scope, service);
  return findEnvironment(runtime, scope, parseOwnedPath(apiPath));
}

/** Returns the team that derives a group. */
export function findTeamOfGroup(runtime: Reader, scope: Mounts, group: string): TeamRecord | undefined {
  const name = group.toLowerCase();
  const [prefix = '', part] = name.split('-', 2);
  const team = part === undefined ? undefined : findTeam(runtime, scope, prefix);
  return team !== undefined && listTeamGroups(team).includes(name) ? team : undefined;
}

/** Returns the names of all groups that a team derives. */
export function listTeamGroups({ name, environments }: TeamRecord): readonly string[] {
  return [...teamRoles, ...environments.map((one) => one.name)].map((part) => getTeamGroupName(name, part));
}
