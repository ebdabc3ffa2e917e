// Owners and agents choose much of this text, so all of it passes through `formatLines` or `formatSection`.
import { shell } from '@lockstep/contract/command-line';
import { formatRollout } from './format-rollout.ts';
import type {
  Service,
  ServiceCheck,
  ServiceInstance,
  ServicePlace,
  ServiceStatus,
} from '@lockstep/reports/service-reports';
import { formatAge } from '@lockstep/service/format-age';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { formatCount, formatLines, formatSection, formatTime } from '../../access/reports/report-text.ts';
import { formatPrintable, formatTable } from '../../program/output.ts';
import type { ListedService } from './requests.ts';
import { formatFittedTable, listResultLines } from '../../program/terminal-width.ts';
import { formatServiceState } from '@lockstep/reports/service-state';

const toPage = <T>(items: readonly T[]) => ({ items, total: items.length });

export function formatServiceList(services: readonly ListedService[]): string {
  const rows = services.map(({ name, owner, runs_on: place, version, updated_time: time }) =>
    [name, owner, formatPlace(place), version, formatTime(time)].map(formatPrintable),
  );
  return formatFittedTable(['Name', 'Owner', 'Runs on', 'Version', 'Updated (UTC)'], rows);
}

export function formatService(service: Service): string {
  const { env = {}, files = {}, allow = {}, peers = [], delivery } = service;
  const rows = {
    name: service.name,
    owner: service.owner,
    runs_on: formatPlace(service.runs_on),
    auth_mount: 'hosts' in service.runs_on ? '' : (service.runs_on.mount ?? ''),
    env_from: service.env_from?.join(', ') ?? '',
    require: service.require?.join(', ') ?? '',
    max_parallel: service.rollout?.max_parallel ?? '',
    peers: peers.join(', '),
    identity: service.identity?.join(', ') ?? '',
    spiffe_id: delivery.spiffe?.id ?? '',
    version: service.version,
    updated_time: service.updated_time,
  };
  return [
    formatTable(Object.entries(rows).flatMap(([key, value]) => (value === '' ? [] : [[key, formatPrintable(value)]]))),
    formatSection('Variables', toPage(Object.entries(env)), {
      Name: ([name]) => name,
      From: ([, from]) => (typeof from === 'string' ? from : JSON.stringify(from)),
    }),
    formatSection('Files', toPage(Object.entries(files)), {
      Name: ([name]) => name,
      Settings: ([, file]) => JSON.stringify(file),
    }),
    formatSection('Allowed requests', toPage(Object.entries(allow)), {
      Path: ([path]) => path,
      Capabilities: ([, capabilities]) => capabilities.join(', '),
    }),
    formatSection('Derived objects', toPage(service.derived), { Path: (path) => path }),
  ].join('');
}

function formatPlace(place: ServicePlace): string {
  if ('hosts' in place) return `hosts ${listPlaceGroups(place).join(', ')}`;
  if ('kubernetes' in place) return `kubernetes ${place.kubernetes}`;
  const [kind, { repository, ...conditions }] = 'github' in place ? ['github', place.github] : ['gitlab', place.gitlab];
  return [[kind, repository], ...Object.entries(conditions)].map((pair) => pair.join(' ')).join(', ');
}

/** Formats each step, and ends with the first failure. */
export function formatCheck({ name, ok, healthy, steps }: ServiceCheck, isVerbose: boolean): string {
  // These steps test what the server derives, so they concern a developer only if they do not pass.
  const derivedKinds = ['owner', 'derived', 'login', 'identity'];
  const shown = steps.filter(({ kind, result }) => isVerbose || result !== 'ok' || !derivedKinds.includes(kind));
  const lines = shown.flatMap(({ kind, subject, result, message, next_step: next }) =>
    listResultLines(result === 'failed' ? 'FAILED' : result, formatPrintable(`${kind} ${subject}: ${message}`), next),
  );
  const first = steps.find(({ result }) => result === 'failed');
  const warnings = steps.filter(({ result }) => result === 'warning').length;
  const doubt = `may not work as declared: no step failed, but the check has ${formatCount(warnings, 'warning')}`;
  const success =
    healthy === true
      ? 'has all that it needs'
      : 'passes every step, but no health check confirms that each instance runs';
  const verdict = ok
    ? [`${name} ${warnings === 0 ? success : doubt}.`]
    : [`${name} fails first at ${first?.kind} ${first?.subject}: ${first?.message}`, `Next step: ${first?.next_step}`];
  return lines.length === 0 ? formatLines(verdict) : `${formatLines(lines)}\n${formatLines(verdict)}`;
}

function formatAgent({ report, report_age_seconds: age = 0, state = 'enrolled' }: ServiceInstance): string {
  if (report === undefined) return '';
  const readiness = formatServiceState(report);
  return `${state === 'enrolled' ? readiness : state}, version ${report.version}, as of ${formatAge(age)} ago`;
}

export function formatStatus({
  name,
  version,
  rollout,
  instances,
  credentials,
  denials,
  notes,
}: ServiceStatus): string {
  const held = `${formatCount(credentials.tokens, 'token')} and ${formatCount(credentials.leases, 'lease')}`;
  const columns = {
    Kind: ({ kind }: ServiceInstance) => kind,
    Name: (instance: ServiceInstance) => instance.name,
    'Last seen (UTC)': ({ last_seen_time: time }: ServiceInstance) => formatTime(time) || 'never',
    Agent: formatAgent,
  };
  const listDetails = ({ report, received }: ServiceInstance): readonly string[] => [
    ...(report?.error ? [`error: ${report.error}`] : []),
    ...received.map(({ path, time }) => `received ${path} at ${formatTime(time)}`),
  ];
  return [
    formatLines([`${name} is at version ${version}, and holds ${held}.`]),
    rollout?.state === 'halted' || rollout?.state === 'in-progress'
      ? `\n${formatRollout(name, rollout, 'the instances below.')}`
      : '',
    formatSection('Instances', toPage(instances), columns, listDetails) ||
      `\n${formatLines([`No instance has been seen. To find out why: ${shell`lockstep service check ${name}`}`])}`,
    formatSection('Recent denials', toPage(denials), {
      'Time (UTC)': ({ time }) => formatTime(time),
      Instance: ({ instance }) => instance,
      Request: ({ operation, path }) => `${operation} ${path}`,
      Reason: ({ reason }) => reason,
    }),
    notes.length === 0 ? '' : `\n${formatLines(notes.map((note) => `Note: ${note}`))}`,
  ].join('');
}
