// What still gives access to an environment that has just been protected.
import { shell } from '@lockstep/contract/command-line';
import type { EnrolledHost } from '@lockstep/reports/service-reports';
import type { EnvironmentReaders, TeamReaders } from '@lockstep/reports/team-reports';
import { type EnvironmentName, getTeamPath, parseOwnedName } from '@lockstep/service/team-names';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';
import { listHosts } from '../../workloads/service/requests.ts';
import { decodeReport } from '../reports/read-report.ts';

interface Protection extends EnvironmentName {
  readonly readers: EnvironmentReaders | undefined;
  readonly isRecordComplete: boolean;
  readonly hosts: readonly EnrolledHost[];
}

export async function readProtection(api: ApiClient, name: EnvironmentName): Promise<Protection> {
  const report = await readTeamReaders(api, name.team);
  const hosts = (await listHosts(api)).filter(({ group }) => {
    const owner = parseOwnedName(group);
    return owner?.team === name.team && owner.environment === name.environment;
  });
  return {
    ...name,
    readers: report.environments[name.environment],
    isRecordComplete: report.evidence.is_complete,
    hosts,
  };
}

export async function readTeamReaders(api: ApiClient, team: string): Promise<TeamReaders> {
  return decodeReport(await api.call('read', `${getTeamPath(team)}/readers`));
}

export function formatProtection({ team, readers, isRecordComplete, hosts }: Protection): string {
  const lines = [
    ...(readers?.member_reads ?? []).map(({ path, members }) => `Replace  ${path}, which ${members.join(', ')} read`),
    ...hosts.map(({ name }) => `Review   host ${name}, which a member may control`),
  ];
  if (!isRecordComplete || readers?.is_truncated === true)
    lines.push('The record of reads is incomplete, so members may have read more.');
  lines.push('Members keep the database accounts and certificates that they have obtained, until those expire.');
  if ((readers?.other_readers.length ?? 0) > 0)
    lines.push(`Others can still read it: ${shell`lockstep team show ${team}`}`);
  return lines.map((line) => `${formatPrintable(line)}\n`).join('');
}
