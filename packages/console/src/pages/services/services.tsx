import type { ServiceResult } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import {
  readServiceHealth,
  summarizeHealth,
  describePlace,
  type ListedService,
  listServices,
} from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { formatCount } from '../../components/count.ts';
import { EmptyState, ErrorMessage, NoItems } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink, type HashRoute } from '../../router.ts';
import { ResultLabel } from './check.tsx';
import { NewServicePage } from './new-service.tsx';
import { ServicePage } from './service.tsx';
import { CheckTime } from '../../components/check-time.tsx';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { useTeamView } from './details.tsx';

const refreshIntervalMs = 30_000;

/** Renders `#/services` and `#/services/NAME`. */
export function ServicesPage({ parts: [name = ''], query }: HashRoute): JSX.Element {
  if (name !== '') return <ServicePage key={name} name={name} />;
  return query.has('new') ? <NewServicePage owner={query.get('owner') ?? ''} /> : <ServiceListPage />;
}

function ServiceListPage(): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery('services', (signal) => listServices(request, signal), refreshIntervalMs);
  const isTeamView = useTeamView();
  // The name of a team's service determines its owner.
  const owner =
    query.kind === 'loaded' && !isTeamView ? query.value?.find((service) => service.is_own)?.owner : undefined;
  return (
    <>
      <header class="title">
        <h1>Services</h1>
        {query.kind === 'loading' ? null : (
          <IfAllowed path="sys/services/" to="create">
            <a class="button" href={buildLink('services', [], { new: 'yes', owner: owner ?? '' })}>
              New service
            </a>
          </IfAllowed>
        )}
      </header>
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
  /** Undefined while the check runs. */
  readonly result: ServiceResult['result'] | undefined;
  readonly message: string;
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
  Check: ({ result, message }) =>
    result === undefined ? (
      <span class="muted">Checking …</span>
    ) : (
      <>
        <ResultLabel result={result} /> <small>{message}</small>
      </>
    ),
};

function ServiceTables({ services }: { readonly services: readonly ListedService[] }): JSX.Element {
  const { request } = useSession();
  const [query, refresh] = useQuery('health', (signal) => readServiceHealth(request, { signal }), refreshIntervalMs);
  const { Owner: _owner, ...teamColumns } = columns;
  const shownColumns = useTeamView() ? teamColumns : columns;
  const health = query.kind === 'loaded' ? query.value : undefined;
  useEffect(() => {
    if (health?.pending === true) refresh();
  }, [health]);
  const results = new Map(health?.services.map((one, rank) => [one.name, { ...one, rank }]));
  const getRank = ({ name }: ListedService): number => results.get(name)?.rank ?? -1;
  const renderTable = (title: string, isOwn: boolean): JSX.Element => {
    const items = services
      .filter((service) => service.is_own === isOwn)
      .sort((a, b) => getRank(a) - getRank(b))
      .map(({ name, owner, runs_on: place }): Row => {
        const { result = query.kind === 'loading' ? undefined : 'unchecked', message = '' } = results.get(name) ?? {};
        return { name, owner, place: describePlace(place), result, message };
      });
    return <PagedTable title={title} source={{ items, total: items.length }} columns={shownColumns} />;
  };
  return (
    <>
      {health === undefined ? null : (
        <p class={health.counts.failed + health.counts.unchecked > 0 ? 'verdict no' : 'verdict'} role="status">
          <strong>
            {formatCount(health.total, 'service')}: {summarizeHealth(health)}
          </strong>
        </p>
      )}
      <CheckTime query={query} />
      <ErrorMessage text={query.kind === 'failed' ? `The services were not checked: ${query.error.message}` : ''} />
      {renderTable('My services', true)}
      {renderTable(services.some((service) => service.is_own) ? 'Other services' : 'In this namespace', false)}
      <p class="muted">The worst results come first. Only a service's own page connects to its databases.</p>
    </>
  );
}

function Unavailable(): JSX.Element {
  return (
    <EmptyState title="Services are not available">
      <p>You may not list them, or this node does not support them.</p>
    </EmptyState>
  );
}

function FirstService(): JSX.Element {
  return (
    <NoItems noun="services that you may see" reason="none">
      <p>A service names where a program runs and the secrets that it needs. Lockstep derives its access.</p>
    </NoItems>
  );
}
