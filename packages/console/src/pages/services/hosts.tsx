import { words } from '@lockstep/contract/command-line';
import type { EnrolledHost, HostServiceReport } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { formatCommand } from '../../api/command-line.ts';
import { listHosts } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { Disclosure } from '../../forms/generated-form.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink } from '../../router.ts';
import { Snippet } from './delivery.tsx';
import { SelfEnrollment } from './self-enrollment.tsx';
import { formatServiceState } from '@lockstep/reports/service-state';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { CheckTime } from '../../components/check-time.tsx';

const columns: Columns<EnrolledHost> = {
  Host: ({ name, state }) => (
    <>
      <code>{name}</code>{' '}
      {state === 'enrolled' ? null : <small class={state === 'invited' ? undefined : 'gone'}>{state}</small>}
    </>
  ),
  Group: ({ group, self_enrolled: isSelfEnrolled }) => (
    <>
      {group}
      {isSelfEnrolled === true ? <p class="muted">enrolled itself</p> : null}
    </>
  ),
  Services: ({ services }) => <HostServices reports={services} />,
  Agent: ({ agent_version: version }) => version,
  'Last contact': ({ last_contact_time: time, state }) => <LastContact time={time} isSilent={state === 'silent'} />,
};

const refreshIntervalMs = 30_000;

export function HostsPage(): JSX.Element {
  const { request, namespace } = useSession();
  const [query] = useQuery('hosts', (signal) => listHosts(request, signal), refreshIntervalMs);
  return (
    <>
      <header class="title">
        <h1>Hosts</h1>
        <CheckTime query={query} />
      </header>
      <QueryResult query={query} resource="the hosts">
        {({ hosts: items, isRestricted }) => (
          <>
            <PagedTable
              title={isRestricted ? 'Hosts that you may manage' : 'In this namespace'}
              empty="No host that you may see has been invited, or has enrolled itself."
              source={{ items, total: items.length }}
              columns={columns}
            />
            <Snippet
              title="To add a host, invite it, and give the token to lockstep agent enroll on the host"
              name="the invite command"
              text={formatCommand('host invite', namespace, words`--group GROUP NAME`)}
            />
            <IfAllowed path="sys/enrollment-rules/" to="list">
              <Disclosure
                title="Machines that enroll themselves"
                render={() => <SelfEnrollment intervalMs={refreshIntervalMs} />}
              />
            </IfAllowed>
          </>
        )}
      </QueryResult>
    </>
  );
}

/** A host can have 256 services. */
const visibleServicesMax = 5;

function HostServices({ reports }: { readonly reports: readonly HostServiceReport[] }): JSX.Element {
  const rows = reports
    .toSorted((a, b) => Number(a.ready) - Number(b.ready))
    .map((report) => (
      <div key={report.name}>
        <a class="mono" href={buildLink('services', [report.name])}>
          {report.name}
        </a>{' '}
        <AgentState report={report} />
      </div>
    ));
  const others = rows.slice(visibleServicesMax);
  return (
    <>
      {rows.slice(0, visibleServicesMax)}
      {others.length === 0 ? null : <Disclosure title={`${others.length} more`} render={() => others} />}
    </>
  );
}

export function LastContact(props: { readonly time: string | null; readonly isSilent: boolean }): JSX.Element {
  const { time, isSilent } = props;
  if (time === null) return <>never</>;
  return (
    <>
      <RelativeTime time={time} />
      {isSilent ? <p class="muted caution">report overdue</p> : null}
    </>
  );
}

interface AgentStateProps {
  readonly report: HostServiceReport;
  /** The current version of the service's definition, if it is known. */
  readonly version?: number;
}

/** Shows what a host's agent last reported about one service. */
export function AgentState({ report, version = report.version }: AgentStateProps): JSX.Element {
  const isOutdated = report.version !== 0 && report.version < version;
  return (
    <>
      <small class={report.ready ? undefined : 'gone'}>{formatServiceState(report)}</small>
      {isOutdated ? <small class="caution">, has version {report.version}</small> : null}
      {report.error === '' ? null : <p class="muted">{report.error}</p>}
    </>
  );
}
