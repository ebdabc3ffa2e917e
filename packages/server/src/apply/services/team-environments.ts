// Finds the stored environment to which a name belongs, in the state of a service mount.
import type { ReadableState } from '@lockstep/contract/state';
import { type EnvironmentName, getTeamGroupName, parseOwnedName, parseOwnedPath } from '@lockstep/service/team-names';
import type { TeamEnvironment, TeamRecord } from './facts.generated.ts';
import { findAdoptingEnvironment, readTeam } from './records.ts';

type Reader = Pick<ReadableState, 'get'>;

export interface FoundEnvironment {
  readonly team: TeamRecord;
  readonly environment: TeamEnvironment;
  /** The environment's full name, such as `shop-staging`, which is the name of its group. */
  readonly group: string;
}

export function readEnvironment(state: Reader, name: EnvironmentName | undefined): FoundEnvironment | undefined {
  const team = name && readTeam(state, name.team);
  const environment = team?.environments.find((one) => one.name === name?.environment);
  return team && environment && { team, environment, group: getTeamGroupName(team.name, environment.name) };
}

/** Returns the environment that owns a service, by its name or by adoption. The service need not exist. */
export function readEnvironmentOfService(state: Reader, name: string): FoundEnvironment | undefined {
  return readEnvironment(state, parseOwnedName(findAdoptingEnvironment(state, name) ?? name));
}

export function readEnvironmentOfPath(state: Reader, apiPath: string): FoundEnvironment | undefined {
  const [, service] = /^sys\/services\/([^/]+)/.exec(apiPath) ?? [];
  return service === undefined
    ? readEnvironment(state, parseOwnedPath(apiPath))
    : readEnvironmentOfService(state, service);
}
