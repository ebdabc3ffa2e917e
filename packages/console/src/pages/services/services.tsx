import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { formatCommand } from '../../api/command-line.ts';
import { checkService, describePlace, type ListedService, listServices } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { EmptyState } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink, type HashRoute } from '../../router.ts';
import { AttentionList } from '../overview/overview.tsx';
import { ResultLabel } from './check.tsx';
import { Snippet } from './delivery.tsx';
import { ServicePage } from './service.tsx';

/** Renders `#/services` and `#/services/NAME`. */
export function ServicesPage({ section, parts: [name = ''] }: HashRoute): JSX.Element {
  return name === '' ? <ServiceListPage isStart={section !== 'services'} /> : <ServicePage key={name} name={name} />;
}

function ServiceListPage({ isStart }: { readonly isStart: boolean }): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery('services', (signal) => listServices(request, signal));
  const isUnavailable = query.kind === 'loaded' && query.value === undefined;
  useEffect(() => {
    if (isStart && isUnavailable) location.replace(buildLink('overview'));
  }, [isStart, isUnavailable]);
  return (
    <>
      <h1>Services</h1>
      <AttentionList />
      <QueryResult query={query} resource="the services">
        {(services) => {
          if (services === undefined) return <Unavailable />;
          return services.length === 0 ? <FirstService /> : <ServiceTables services={services} />;
        }}
      </QueryResult>
    </>
  );
}

/** Has only the text that the table shows, because the filter searches every value. */
interface Row {
  readonly name: string;
  readonly owner: string;
  readonly place: ReturnType<typeof describePlace>;
}

const columns: Columns<Row> = {
  Service: ({ name }) => (
    <a class="mono" href={buildLink('services', [name])}>
      {name}
    </a>
  ),
  Owner: ({ owner }) => owner,
  'Runs on': ({ place }) => (
    <>
      <small>{place.kind}</small> {place.name}
    </>
  ),
  Check: ({ name }) => <CheckSummary name={name} />,
};

function ServiceTables({ services }: { readonly services: readonly ListedService[] }): JSX.Element {
  const renderTable = (title: string, isOwn: boolean): JSX.Element => {
    const items = services
      .filter((service) => service.is_own === isOwn)
      .map(({ name, owner, runs_on: place }) => ({ name, owner, place: describePlace(place) }));
    return <PagedTable title={title} source={{ items, total: items.length }} columns={columns} />;
  };
  return (
    <>
      {renderTable('My services', true)}
      {renderTable(services.some((service) => service.is_own) ? 'Other services' : 'In this namespace', false)}
      <p class="muted">This list does not check database roles. A service's page does.</p>
    </>
  );
}

/** A row must be visible for this long before it is checked, so that typing in the filter causes few requests. */
const checkDelayMs = 250;
/** Omits `database`, so that opening the console connects to no other system. */
const listedKinds = ['owner', 'derived', 'place', 'login', 'identity', 'secret', 'certificate', 'peer'] as const;

function CheckSummary({ name }: { readonly name: string }): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery(name, async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, checkDelayMs));
    return await checkService(request, name, signal, listedKinds);
  });
  if (query.kind === 'loading') return <span class="muted">Checking …</span>;
  if (query.kind === 'failed')
    return <span class="muted">Not checked{query.error.status === 403 ? '' : `: ${query.error.message}`}</span>;
  const { steps } = query.value;
  const problem = steps.find(({ result }) => result === 'failed') ?? steps.find(({ result }) => result === 'warning');

  return (
    <>
      <ResultLabel result={problem?.result ?? 'ok'} />{' '}
      {problem === undefined ? null : (
        <small>
          {problem.subject}: {problem.message}
        </small>
      )}
    </>
  );
}

function Unavailable(): JSX.Element {
  return (
    <EmptyState title="Services are not available">
      <p>
        Your policies do not allow listing them. The <a href={buildLink('overview')}>overview</a> shows your secrets and
        roles.
      </p>
    </EmptyState>
  );
}

const exampleFile = `services:
  shop-orders:
    owner: shop
    runs_on: { hosts: web }
    env: { API: secret/shop/orders }`;

function FirstService(): JSX.Element {
  const { namespace } = useSession();
  return (
    <>
      <EmptyState title="You have no services here yet">
        <p>
          A service names its owner group, where it runs and the secrets that it needs. Lockstep derives its policy and
          its login role. The <a href={buildLink('overview')}>overview</a> shows your secrets and roles.
        </p>
      </EmptyState>
      <Snippet title="1. Declare it in services.yaml" name="the example file" text={exampleFile} />
      <Snippet
        title="2. Apply the file"
        name="the apply command"
        text={formatCommand('apply', namespace, ['-f', 'services.yaml'])}
      />
      <Snippet
        title="3. Name it where it runs"
        name="the run command"
        text={formatCommand('run', namespace, ['-service', 'shop-orders', '--', 'COMMAND'])}
      />
    </>
  );
}
