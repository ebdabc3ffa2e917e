import type { ServiceSummary } from '@lockstep/contract/service-reports';
import { getOwnerRecordPath } from '@lockstep/service/names';
import { formatCount } from '../access/report-text.ts';
import type { ApiClient } from '../api.ts';
import { CliError } from '../failure.ts';
import { formatPrintable } from '../output.ts';
import { checkService, listHosts, listServices, mapServices } from '../services/requests.ts';
import { createOkFinding, createWarningFinding, type DoctorFinding } from './finding.ts';

/** Each service takes one request. */
const checkedServicesMax = 1_000;
/** One change of a group or a role can affect hundreds of services. */
const reportedServicesMax = 10;

/**
 * Reports the services of the root namespace that the token can read and that have drifted: a derived object was edited,
 * the owner has lost a need, or a PKI role has become narrower than its copy. Also reports silent hosts, and owners without
 * a record.
 */
export async function checkServices(api: ApiClient): Promise<readonly DoctorFinding[]> {
  try {
    const all = await listServices(api, checkedServicesMax + 1);
    const findings = (await mapServices(all.slice(0, checkedServicesMax), ({ name }) => diagnose(api, name))).flat();
    const omitted = findings.length - reportedServicesMax;
    const rest = `only the first ${checkedServicesMax} services were checked; lockstep drift checks all in a file`;
    return [
      ...(all.some(({ runs_on: place }) => 'hosts' in place) ? await checkHosts(api) : []),
      ...checkOwners(all),
      ...findings.slice(0, reportedServicesMax),
      ...(omitted > 0
        ? [createWarningFinding(`${omitted} more services need attention`, 'fix those above, and run doctor again')]
        : []),
      ...(all.length > checkedServicesMax ? [createOkFinding(rest)] : []),
    ];
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const message = `the services were not checked: ${formatPrintable(error.message)}`;
    return error.status === 404 ? [] : [createWarningFinding(message, 'lockstep service list')];
  }
}

function checkOwners(services: readonly ServiceSummary[]): readonly DoctorFinding[] {
  const owners = [...new Set(services.filter((one) => one.has_owner_record === false).map(({ owner }) => owner))];
  if (owners[0] === undefined) return [];
  const message = `${formatCount(owners.length, 'owner')} can place services anywhere, such as ${owners[0]}`;
  const nextStep = `list the allowed places in ${getOwnerRecordPath(owners[0])}; see docs/services/prepare.md`;
  return [createWarningFinding(formatPrintable(message), formatPrintable(nextStep))];
}

async function checkHosts(api: ApiClient): Promise<readonly DoctorFinding[]> {
  const hosts = await listHosts(api).catch((error: unknown) => {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
  });
  if (hosts === undefined)
    return [createWarningFinding('the hosts were not checked', 'allow the token to read sys/hosts')];
  const problems = [
    ['silent', 'stopped reporting', 'lockstep host list'],
    ['unreported', 'logged in without completing the enrollment', 'lockstep contain -dry-run host:NAME'],
  ] as const;
  return problems.flatMap(([state, problem, nextStep]) => {
    const found = hosts.filter((host) => host.state === state);
    const message = `${formatCount(found.length, 'host')} ${problem}, such as ${found[0]?.name}`;
    return found.length === 0 ? [] : [createWarningFinding(formatPrintable(message), nextStep)];
  });
}

async function diagnose(api: ApiClient, name: string): Promise<readonly DoctorFinding[]> {
  const report = await checkService(api, name, ['owner', 'derived', 'certificate']).catch((error: unknown) => {
    // The service was deleted after the list was read.
    if (!(error instanceof CliError) || error.status !== 404) throw error;
  });
  const step = report?.steps.find(({ result }) => result !== 'ok');
  if (step === undefined) return [];
  const message = formatPrintable(`service ${name}, ${step.kind} ${step.subject}: ${step.message}`);
  return [createWarningFinding(message, `lockstep service check ${name}`)];
}
