import type { ReportedAccessRequest } from '@lockstep/reports/access-requests';
import { getEnvironmentFolder, getTeamGroupName } from '@lockstep/service/team-names';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { useSession } from '../../api/session.ts';
import type { ListedTeam } from '../../api/teams.ts';
import { useQuery } from '../../api/use-query.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { PagedTable } from '../../reports/paged-list.tsx';
import { formatCount } from '../../components/count.ts';
import { buildLink } from '../../router.ts';
import { isOpenRequest, listAccessRequests, useFirstAccessRequest, useRequestColumns } from '../access-requests.tsx';
import { KeyGrid } from '../environments/key-grid.tsx';
import { EnvironmentCards } from './environment-cards.tsx';
import { People } from './people.tsx';

const pollIntervalMs = 5_000;

/** Page that shows a team's environments, open requests, secrets and people. */
export function TeamPage({ team }: { readonly team: ListedTeam }): JSX.Element {
  const { request } = useSession();
  const groups = Object.keys(team.environments).map((environment) => getTeamGroupName(team.name, environment));
  const [query, refresh] = useQuery('requests', (signal) => listAccessRequests(request, {}, signal), pollIntervalMs);
  const list = query.kind === 'loaded' ? query.value : undefined;
  useFirstAccessRequest(list);
  useTemporaryAccess(list?.requests);
  const open = list?.requests.filter(isOpenRequest) ?? [];
  const items = open.filter(({ group }) => groups.includes(group));
  const [columns, decisionDialog] = useRequestColumns(list?.requests, refresh);
  return (
    <>
      <header class="title">
        <h1>{team.name}</h1>
        {team.role === null ? null : <span class="muted">You are a {team.role} of this team</span>}
      </header>
      <EnvironmentCards team={team} requestable={list?.groups ?? []} onRequested={refresh} />
      <QueryResult query={query} resource="the requests">
        {() => (
          <PagedTable
            title="Open requests"
            source={{ items, total: items.length }}
            columns={columns}
            empty={
              team.role === 'lead'
                ? "No open request for this team's environments was found."
                : 'No open request is visible to you.'
            }
          />
        )}
      </QueryResult>
      {decisionDialog}
      {open.length > items.length ? (
        <p>
          <a href={buildLink('requests')}>{formatCount(open.length - items.length, 'open request')} for other access</a>
        </p>
      ) : null}
      {/* Open requests come first, so a page with a closed one has them all. */}
      {list !== undefined && open.length === list.requests.length && list.total > open.length ? (
        <p class="muted">Only the first {open.length} requests of all teams were searched.</p>
      ) : null}
      <Secrets team={team} />
      <People team={team} />
    </>
  );
}

/** Reads the user's permissions again when her temporary access starts or ends. */
function useTemporaryAccess(requests: readonly ReportedAccessRequest[] | undefined): void {
  const { self, refreshAccess } = useSession();
  const activeIds = requests
    ?.filter(({ state, requester }) => state === 'active' && requester.entity_id === self['entity_id'])
    .map(({ id }) => id)
    .join();
  const knownIds = useRef('');
  useEffect(() => {
    if (activeIds === undefined || activeIds === knownIds.current) return;
    knownIds.current = activeIds;
    refreshAccess();
  }, [activeIds]);
}

function Secrets({ team }: { readonly team: ListedTeam }): JSX.Element {
  const paths = Object.keys(team.environments).map((environment) =>
    getEnvironmentFolder({ team: team.name, environment }),
  );
  return (
    <section class="team-secrets" aria-label="Secrets">
      <h2>Secrets</h2>
      <KeyGrid paths={paths} offersValues />
    </section>
  );
}
