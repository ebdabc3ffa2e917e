import { createWarningFinding, type HealthFinding } from '@lockstep/reports/health/finding';
import type { EnrolledHost, HostEnrollmentRule } from '@lockstep/reports/service-reports';
import { getEnrollmentRulePath } from '@lockstep/service/names';
import { decodeReport } from '../../access/reports/read-report.ts';
import { formatCount } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import { listHosts } from '../../workloads/service/requests.ts';

/** The share of `max_hosts` from which a group gets a warning. */
const nearlyFullShare = 0.8;

/** Reports the hosts that need an operator, and the groups that will soon refuse enrollments. */
export async function checkHosts(api: ApiClient): Promise<readonly HealthFinding[]> {
  const listed = await listHosts(api).catch((error: unknown) => {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
  });
  const permission = 'allow the token to read sys/hosts';
  if (listed === undefined) return [createWarningFinding('the hosts were not checked', permission)];
  const { hosts, isRestricted } = listed;
  const warn = (isAffected: (host: EnrolledHost) => boolean, problem: string, nextStep: string) => {
    const found = hosts.filter(isAffected);
    const message = `${formatCount(found.length, 'host')} ${problem}, such as ${found[0]?.name}`;
    return found.length === 0 ? [] : [createWarningFinding(formatPrintable(message), nextStep)];
  };
  const findings = [
    ...(isRestricted
      ? [
          createWarningFinding(
            'only the hosts that you may manage were checked',
            `${permission} by a policy that is not a team's`,
          ),
        ]
      : []),
    ...warn(({ state }) => state === 'silent', 'stopped reporting', 'lockstep host list'),
    ...warn(
      ({ state }) => state === 'unreported',
      'logged in without completing the enrollment',
      'lockstep contain --dry-run host:NAME',
    ),
    ...warn(
      (host) => host.enrolls_often === true,
      'enrolled unusually often',
      'check whether several machines have that name, or its identity was copied; see docs/reference/hosts.md',
    ),
  ];
  for (const [group, members] of Map.groupBy(hosts, (host) => host.group))
    if (members.some((host) => host.self_enrolled === true))
      findings.push(...(await checkGroupSize(api, group, members.length)));
  return findings;
}

async function checkGroupSize(api: ApiClient, group: string, count: number): Promise<readonly HealthFinding[]> {
  const path = getEnrollmentRulePath(group);
  const warn = (message: string, nextStep: string) => [
    createWarningFinding(formatPrintable(message), formatPrintable(nextStep)),
  ];
  try {
    const { max_hosts: hostsMax } = decodeReport<HostEnrollmentRule>(await api.call('read', path));
    if (count < nearlyFullShare * hostsMax) return [];
    return warn(
      `host group ${group} has ${formatCount(count, 'host')}, and refuses new machines at ${hostsMax}`,
      `raise max_hosts, or shorten remove_after, in ${path}`,
    );
  } catch (error) {
    if (error instanceof CliError && error.status === 404) return [];
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    return warn(`the size of host group ${group} was not checked`, `allow the token to read ${path}`);
  }
}
