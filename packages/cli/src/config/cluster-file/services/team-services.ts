// Compares the services of teams with their teams' records, which a file alone does not have.
import { shell } from '@lockstep/contract/command-line';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import { parseAllowedPlaces } from '@lockstep/service/places';
import { getServiceDefaults } from '@lockstep/service/service-defaults';
import { getTeamGroupName, getTeamPath } from '@lockstep/service/team-names';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';
import { formatPrintable } from '../../../program/output.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import { type DeclaredService, findKeyPlace, isDeclaredService, replaceDefaults } from './declared-service.ts';

/**
 * Returns the services among the resources of one namespace. Those of a team get the defaults of their environment.
 *
 * @throws {CliError} If a service names a team or an environment that does not exist.
 */
export async function resolveTeamServices(
  api: ApiClient,
  resources: readonly DeclaredResource[],
): Promise<readonly DeclaredService[]> {
  const records = new Map<string, JsonObject | undefined>();
  const services: DeclaredService[] = [];
  for (const declared of resources.filter(isDeclaredService)) {
    const team = declared.team?.name;
    if (team !== undefined && !records.has(team))
      records.set(team, resources.find(({ path }) => path === getTeamPath(team))?.data ?? (await readTeam(api, team)));
    services.push(resolveService(declared, team === undefined ? undefined : records.get(team)));
  }
  return services;
}

function resolveService(declared: DeclaredService, record: JsonObject | undefined): DeclaredService {
  const { team, place } = declared;
  if (team === undefined) return declared;
  const settings = getObjectField(getObjectField(record ?? {}, 'environments') ?? {}, team.environment);
  // The name only resembles that of a team's service, so the error is the missing key.
  if (settings === undefined && !team.isTemplate) return replaceDefaults(declared, {});
  requireEnvironment(record, team.name, team.environment, place);
  for (const environment of team.overridden)
    requireEnvironment(record, team.name, environment, findKeyPlace(declared, `environments.${environment}`));
  const given = settings?.['runs_on'];
  const places = Array.isArray(given) ? parseAllowedPlaces(given) : undefined;
  const group = getTeamGroupName(team.name, team.environment);
  return replaceDefaults(declared, getServiceDefaults(declared.service.name, group, places));
}

/** Returns undefined if the team does not exist, or the caller may not read it. */
export async function readTeam(api: ApiClient, team: string): Promise<JsonObject | undefined> {
  try {
    return await readIfExists(api, getTeamPath(team));
  } catch (error) {
    if (error instanceof CliError && error.status === 403 && error.subcode === 'policy') return undefined;
    throw error;
  }
}

/**
 * Throws unless the team's record has the environment.
 *
 * @param origin - Where the user has named the environment, such as `lockstep.yaml:3`.
 */
export function requireEnvironment(
  record: JsonObject | undefined,
  team: string,
  environment: string,
  origin: string,
): void {
  if (record === undefined)
    throw createLocalError(
      `${origin}: there is no team "${team}", or you are not in it`,
      `Ask one of its leads to add you, or create it: ${shell`lockstep team create ${team}`}`,
    );
  const names = Object.keys(getObjectField(record, 'environments') ?? {});
  if (names.includes(environment)) return;
  throw createLocalError(
    formatPrintable(`${origin}: the team "${team}" has no environment "${environment}"; it has ${names.join(', ')}`),
    'Correct the name, or ask a lead to add the environment with lockstep team set.',
  );
}
