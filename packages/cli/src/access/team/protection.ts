// What still gives access to an environment that has just been protected.
import { shell } from '@lockstep/contract/command-line';
import type { TeamReaders } from '@lockstep/reports/team-reports';
import { type EnvironmentName, getTeamPath } from '@lockstep/service/team-names';
import type { ApiClient } from '../../connection/api.ts';
import { decodeReport } from '../reports/read-report.ts';
import { formatExposures, readExposures, suggestRevocation } from './exposures.ts';

/** Returns the lists of a departure for all members, and says whether others can read the environment. */
export async function describeProtection(api: ApiClient, { team, environment }: EnvironmentName): Promise<string> {
  const selection = { environments: [environment] };
  const exposures = await readExposures(api, team, selection);
  const lists = formatExposures(exposures, 'a member') + suggestRevocation(exposures, team, selection);
  const others = (await readTeamReaders(api, team)).environments[environment]?.other_readers ?? [];
  return others.length === 0 ? lists : `${lists}Others can still read it: ${shell`lockstep team show ${team}`}\n`;
}

export async function readTeamReaders(api: ApiClient, team: string): Promise<TeamReaders> {
  return decodeReport(await api.call('read', `${getTeamPath(team)}/readers`));
}
