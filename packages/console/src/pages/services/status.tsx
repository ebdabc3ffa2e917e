// The sections of a service's page that come from its status.
import type { Service, ServiceDenial, ServiceInstance, ServiceStatus } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { formatCount } from '../../components/count.ts';
import { RelativeTime } from '../../components/time.tsx';
import { PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { AgentState, LastContact } from './hosts.tsx';

interface StatusProps {
  readonly service: Service;
  readonly status: ServiceStatus;
}

const denialColumns: Columns<ServiceDenial> = {
  Time: ({ time }) => <RelativeTime time={time} />,
  Request: ({ operation, path, instance }) => (
    <>
      {operation} <code>{path}</code> {instance === '' ? null : <small>on {instance}</small>}
    </>
  ),
  Reason: ({ reason }) => reason,
};

export function Denials({ status: { denials } }: Pick<StatusProps, 'status'>): JSX.Element {
  // The table needs distinct items, and a client may repeat a request within the precision of its time.
  const items = denials.map((denial, index) => ({ ...denial, index }));
  return (
    <PagedTable
      title="Recent denials"
      empty="No denial is recorded."
      source={{ items, total: items.length }}
      columns={denialColumns}
    />
  );
}

export function Instances({ service: { runs_on: place }, status }: StatusProps): JSX.Element {
  const noun = 'hosts' in place ? 'Host' : 'kubernetes' in place ? 'Pod' : 'Job';
  const columns: Columns<ServiceInstance> = {
    [noun]: ({ name, report }) => (
      <>
        <code>{name}</code> {report === undefined ? null : <AgentState report={report} version={status.version} />}
      </>
    ),
    Received: ({ received }) =>
      received.length === 0 ? (
        <span class="muted">Nothing recorded</span>
      ) : (
        received.map(({ path, time }) => (
          <p key={path}>
            <code>{path}</code>{' '}
            <small>
              <RelativeTime time={time} />
            </small>
          </p>
        ))
      ),
    'Last contact': ({ last_seen_time: time, state }) => <LastContact time={time} isSilent={state === 'silent'} />,
  };
  return (
    <>
      <PagedTable
        title={`${noun}s`}
        empty={`No ${noun.toLowerCase()} is known to run this service.`}
        source={{ items: status.instances, total: status.instances.length }}
        columns={columns}
      />
      {status.notes.length === 0 ? null : (
        <div class="evidence" role="note" aria-label="Limits of the status">
          {status.notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </div>
      )}
    </>
  );
}

export function Credentials({ service: { delivery, derived }, status: { credentials } }: StatusProps): JSX.Element {
  return (
    <section aria-label="Credentials">
      <h2>Credentials</h2>
      <dl class="settings">
        <div>
          <dt>Holds now</dt>
          <dd>
            {formatCount(credentials.tokens, 'token')} and {formatCount(credentials.leases, 'lease')}
          </dd>
        </div>
        {delivery.spiffe === null ? null : (
          <div>
            <dt>SPIFFE ID</dt>
            <dd class="mono">{delivery.spiffe.id}</dd>
          </div>
        )}
        <div>
          <dt>Derived policy and roles</dt>
          <dd class="mono">
            {derived.map((path) => (
              <p key={path}>
                <PrincipalLink path={/^(auth|sys)\//.test(path) ? path : ''} name={path} />
              </p>
            ))}
          </dd>
        </div>
      </dl>
    </section>
  );
}
