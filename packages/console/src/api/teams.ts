// Calls the routes under `sys/teams`. Responses are not validated, because the server builds them from the same types.
import type { RemovedPerson, TeamExposures, TeamPeople, TeamPerson } from '@lockstep/reports/team-people';
import type { Team, TeamList } from '@lockstep/reports/team-reports';
import { getTeamPath } from '@lockstep/service/team-names';
import { asNumber } from './fields.ts';
import { hasStatus, type Requester } from './request.ts';
import type { Seen } from './precondition.ts';

/** Each request revokes 128 certificates. */
const revocationRequestsMax = 1_000;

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

export async function readTeam(request: Requester, team: string, signal: AbortSignal): Promise<Team> {
  return (await request(getTeamPath(team), { signal })).data as Team;
}

export const getPeoplePath = (team: string, action: string): string => `${getTeamPath(team)}/people/${action}`;

export async function listPeople(
  request: Requester,
  team: string,
  signal?: AbortSignal,
): Promise<Seen<readonly TeamPerson[]>> {
  const { data, state } = await request(getPeoplePath(team, 'list'), { signal });
  return { value: (data as TeamPeople).people, state };
}

/** Removes a person, unless the list has changed, as after she has accepted her invitation. */
export async function removePerson(
  request: Requester,
  team: string,
  { value: person, state }: Seen<TeamPerson>,
): Promise<RemovedPerson> {
  const { kind, name, id } = person;
  const body = { name, ...{ person: { id }, group: { group: true }, invitation: { invitation: true } }[kind] };
  return (await request(getPeoplePath(team, 'remove'), { method: 'POST', precondition: state, body }))
    .data as RemovedPerson;
}

export async function readExposures(
  request: Requester,
  team: string,
  id: string,
  signal?: AbortSignal,
): Promise<TeamExposures> {
  return (await request(getPeoplePath(team, 'exposures'), { query: { id }, signal })).data as TeamExposures;
}

/** Revokes the certificates that a group's people have from the team's roles, and returns their number. */
export async function revokeCertificates(request: Requester, team: string, id: string): Promise<number> {
  let total = 0;
  for (let sent = 0; sent < revocationRequestsMax; sent += 1) {
    const { data } = await request(getPeoplePath(team, 'revoke-certificates'), {
      method: 'POST',
      precondition: { exempt: 'operation' },
      body: { id },
      // The warning asks for the repetition.
      showsOwnWarnings: true,
    });
    const count = asNumber(data['revoked_certificates']);
    if (count === 0) return total;
    total += count;
  }
  throw new Error(`${total} certificates were revoked, and more may remain. Try again.`);
}
