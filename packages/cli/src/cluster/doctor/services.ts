import { shell, words } from '@lockstep/contract/command-line';
import {
  createOkFinding,
  createProblemFinding,
  createWarningFinding,
  type HealthFinding,
} from '@lockstep/reports/health/finding';
import type { ServiceHealth, ServiceSummary } from '@lockstep/reports/service-reports';
import { getOwnerRecordPath } from '@lockstep/service/names';
import { formatCount } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import { readServiceHealth, summarizeHealth } from '../../workloads/service/health.ts';
import { listServices } from '../../workloads/service/requests.ts';
import { checkHosts } from './hosts.ts';

/** One change of a group or a role can affect hundreds of services. */
const reportedServicesMax = 10;

/**
 * Reports the worst of the services that the token can see, in all namespaces.
 * For the root namespace, also reports the problems of hosts, and owners without a record.
 */
export async function checkServices(api: ApiClient): Promise<readonly HealthFinding[]> {
  try {
    const all = await listServices(api);
    return [
      ...diagnoseHealth(await readServiceHealth(api, { include_child_namespaces: true, limit: reportedServicesMax })),
      ...(all.some(({ runs_on: place }) => 'hosts' in place) ? await checkHosts(api) : []),
      ...checkOwners(all),
    ];
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const message = `the services were not checked: ${formatPrintable(error.message)}`;
    return error.status === 404 ? [] : [createWarningFinding(message, 'lockstep service list')];
  }
}

function checkOwners(services: readonly ServiceSummary[]): readonly HealthFinding[] {
  const owners = [...new Set(services.filter((one) => one.has_owner_record === false).map(({ owner }) => owner))];
  if (owners[0] === undefined) return [];
  const message = `only sudo can change the services of ${formatCount(owners.length, 'owner')} without a record, such as ${owners[0]}`;
  const nextStep = `list the allowed places in ${getOwnerRecordPath(owners[0])}; see docs/reference/teams.md`;
  return [createWarningFinding(formatPrintable(message), formatPrintable(nextStep))];
}

function diagnoseHealth(health: ServiceHealth): readonly HealthFinding[] {
  const { total, counts, services, truncated } = health;
  const fix = 'lockstep service check, in each namespace';
  const rest = truncated
    ? [createWarningFinding('there are too many services, so some namespaces were not checked', fix)]
    : [];
  if (counts.ok === total) return total === 0 ? rest : [createOkFinding(summarizeHealth(health)), ...rest];
  const findings = services
    .filter(({ result }) => result !== 'ok')
    .map(({ namespace, name, result, message }) =>
      (result === 'failed' ? createProblemFinding : createWarningFinding)(
        formatPrintable(`service ${namespace}${name}, ${message}`),
        shell`lockstep service check ${namespace === '' ? undefined : words`--namespace=${namespace}`} ${name}`,
      ),
    );
  const shortened = findings.length < total - counts.ok ? `; only the worst ${findings.length} are listed` : '';
  return [createWarningFinding(summarizeHealth(health) + shortened, fix), ...findings, ...rest];
}
