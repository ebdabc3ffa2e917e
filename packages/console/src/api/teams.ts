// Calls the routes under `sys/teams`. Responses are not validated, because the server builds them from the same types.
import type { RemovedPerson, TeamExposures, TeamPeople, TeamPerson } from '@lockstep/reports/team-people';
import type { TeamList } from '@lockstep/reports/team-reports';
import { getTeamPath } from '@lockstep/service/team-names';
import { hasStatus, type Requester } from './request.ts';

export type ListedTeam = TeamList['key_info'][string] & { readonly name: string };

/** Lists the teams that the token can read. */
export async function listTeams(request: Requester, signal: AbortSignal): Promise<readonly ListedTeam[]> {
  try {
    const { data } = await request('sys/teams', { query: { list: 'true' }, signal });
    return Object.entries((data as TeamList).key_info).map(([name, team]) => ({ ...team, name }));
  } catch (error) {
    // As in Vault, an empty list is a 404.
    if (hasStatus(error, 403, 404)) return [];
    throw error;
  }
}

export const getPeoplePath = (team: string, action: string): string => `${getTeamPath(team)}/people/${action}`;

export async function listPeople(request: Requester, team: string, signal?: AbortSignal): Promise<TeamPeople> {
  return (await request(getPeoplePath(team, 'list'), { signal })).data as TeamPeople;
}

export type Removal = RemovedPerson & { readonly warnings: readonly string[] };

/** Removes a person, unless the team now lists her differently, as after she has accepted her invitation. */
export async function removePerson(request: Requester, team: string, seen: TeamPerson): Promise<Removal> {
  const { people } = await listPeople(request, team);
  if (!people.some((person) => JSON.stringify(person) === JSON.stringify(seen)))
    throw new Error(`The entry of ${seen.name} has changed, so nobody was removed. Cancel, and check the list.`);
  const body = { name: seen.name, group: seen.kind === 'group' };
  const { data, warnings } = await request(getPeoplePath(team, 'remove'), { method: 'POST', body });
  return { ...(data as RemovedPerson), warnings };
}

export async function readExposures(
  request: Requester,
  team: string,
  id: string,
  signal: AbortSignal,
): Promise<TeamExposures> {
  return (await request(getPeoplePath(team, 'exposures'), { query: { id }, signal })).data as TeamExposures;
}
