import type { TeamList } from '@lockstep/reports/team-reports';
import { getTeamGroupName, teamRoles } from '@lockstep/service/team-names';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { decodeReport } from '../reports/read-report.ts';

/** Returns the teams that the token can read, by name. */
export async function listTeams(api: ApiClient): Promise<TeamList['key_info']> {
  const response = await listIfAny(api, 'sys/teams');
  return response === undefined ? {} : decodeReport<TeamList>(response).key_info;
}

/** Like {@link listTeams}, but returns none after a denial. A server without teams denies most tokens this path. */
export async function listVisibleTeams(api: ApiClient): Promise<TeamList['key_info']> {
  try {
    return await listTeams(api);
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return {};
    throw error;
  }
}

/** Returns the name of each group that the visible teams derive, with the name of its team. */
export async function mapTeamGroups(api: ApiClient): Promise<ReadonlyMap<string, string>> {
  return new Map(
    Object.entries(await listVisibleTeams(api)).flatMap(([team, { environments }]) =>
      [...teamRoles, ...Object.keys(environments)].map((part) => [getTeamGroupName(team, part), team] as const),
    ),
  );
}

const derivedPath = /^(?:sys\/(?:policies\/acl\/team|service-owners|access-rules)|identity\/group\/name)\/(\w+-\w+)$/;

/** Returns a function that names the team which derives the object at an API path. It lists the teams at most once. */
export function createTeamFinder(api: ApiClient): (path: string) => Promise<string | undefined> {
  let groups: ReturnType<typeof mapTeamGroups> | undefined;
  return async (path) => {
    const [, group] = derivedPath.exec(path.toLowerCase()) ?? [];
    return group === undefined ? undefined : (await (groups ??= mapTeamGroups(api))).get(group);
  };
}
