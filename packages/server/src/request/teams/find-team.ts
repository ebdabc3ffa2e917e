// Finds the stored team or environment to which a name belongs. features/access/teams/feature.ts defines the terms.
import { getTeamGroupName, parseOwnedName, teamRoles } from '@lockstep/service/team-names';
import type { TeamRecord } from '../../apply/services/facts.generated.ts';
import { readTeam } from '../../apply/services/records.ts';
import {
  type FoundEnvironment,
  readEnvironment,
  readEnvironmentOfService,
} from '../../apply/services/team-environments.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

type Reader = Pick<StateReader, 'state'>;
type Mounts = Pick<Scope, 'mounts'>;

export function findTeam(runtime: Reader, scope: Mounts, name: string): TeamRecord | undefined {
  return readTeam(runtime.state(scope.mounts.service), name);
}

/** Returns the environment that owns a host group, database role or PKI role. */
export function findEnvironmentOfName(runtime: Reader, scope: Mounts, name: string): FoundEnvironment | undefined {
  return readEnvironment(runtime.state(scope.mounts.service), parseOwnedName(name));
}

/** Returns the environment that owns a service, by its name or by adoption. The service need not exist. */
export function findEnvironmentOfService(runtime: Reader, scope: Mounts, name: string): FoundEnvironment | undefined {
  return readEnvironmentOfService(runtime.state(scope.mounts.service), name);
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
