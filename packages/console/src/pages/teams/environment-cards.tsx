import type { RequestableGroup } from '@lockstep/reports/access-requests';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { EnrolledHost } from '@lockstep/reports/service-reports';
import type { Team } from '@lockstep/reports/team-reports';
import { getEnvironmentFolder, getTeamGroupName, listOwnPlaces, parseOwnedName } from '@lockstep/service/team-names';
import type { JSX } from 'preact';
import { listHosts, listServices, readServiceHealth } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { type ListedTeam, readTeam } from '../../api/teams.ts';
import { useQuery } from '../../api/use-query.ts';
import { CheckTime } from '../../components/check-time.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Disclosure } from '../../forms/generated-form.tsx';
import { buildLink } from '../../router.ts';
import { RequestButton } from '../access-requests.tsx';
import { ResultLabel } from '../services/check.tsx';

const pollIntervalMs = 30_000;
const visibleRowsMax = 6;
const hiddenText = 'You may not see them';

interface CardsProps {
  readonly team: ListedTeam;
  readonly requestable: readonly RequestableGroup[];
  readonly onRequested: () => void;
}

/** Shows a team's environments side by side, each with its services and hosts. */
export function EnvironmentCards({ team, requestable, onRequested }: CardsProps): JSX.Element {
  const { request, permissions } = useSession();
  const [services] = useQuery(
    'services',
    async (signal) => {
      const listed = (await listServices(request, signal)) ?? [];
      const health = listed.length === 0 ? undefined : await readServiceHealth(request, { signal });
      const results = new Map(health?.services.map((one) => [one.name, one]));
      return listed.map(({ name, owner }) => {
        const { result = 'unchecked', message = '' } = results.get(name) ?? {};
        return { name, owner, result, message };
      });
    },
    pollIntervalMs,
  );
  const mayListHosts = permissions.can('sys/hosts', 'read');
  const [hosts] = useQuery(
    String(mayListHosts),
    async (signal) =>
      mayListHosts
        ? { ...(await listHosts(request, signal)), team: await readTeam(request, team.name, signal) }
        : undefined,
    pollIntervalMs,
  );
  const renderCard = (environment: string, isOpen: boolean): JSX.Element => {
    const group = getTeamGroupName(team.name, environment);
    const folder = getEnvironmentFolder({ team: team.name, environment });
    const seesServices = permissions.can(`sys/services/${group}`, 'read');
    const asked = team.role === 'lead' ? [] : requestable.filter((one) => one.name === group && one.can_request);
    return (
      <div key={environment} class="panel" role="group" aria-label={environment}>
        <header class="title">
          <h2>{environment}</h2>
          <span class={isOpen ? 'muted' : 'result warning'}>{isOpen ? 'Open' : 'Protected'}</span>
        </header>
        <a class="mono" href={buildLink('secrets', [...folder.split('/'), ''])}>
          {folder}/
        </a>
        <h3>Services</h3>
        <QueryResult query={services} resource="the services">
          {(all) => (
            <Rows
              empty={seesServices ? 'None' : hiddenText}
              rows={all
                .filter(({ owner }) => owner === group)
                .sort((a, b) => Number(a.result === 'ok') - Number(b.result === 'ok'))
                .map(({ name, result, message }) => (
                  <p key={name} class="title">
                    <a class="mono" href={buildLink('services', [name])}>
                      {name}
                    </a>
                    <ResultLabel result={result} />
                    {result === 'ok' ? null : <small>{message}</small>}
                  </p>
                ))}
            />
          )}
        </QueryResult>
        <h3>Hosts</h3>
        <QueryResult query={hosts} resource="the hosts">
          {(listed) =>
            listed === undefined ? (
              <Rows empty={hiddenText} rows={[]} />
            ) : (
              <HostRows {...listed} environment={environment} />
            )
          }
        </QueryResult>
        {/* The button looks for its groups' unsent input when it is first rendered. */}
        {asked.length === 0 ? null : (
          <RequestButton
            draftKey={`access request for ${group}`}
            groups={asked}
            isEmergency={false}
            onDone={onRequested}
          />
        )}
      </div>
    );
  };
  return (
    <>
      <div class="side-by-side team-environments">
        {Object.entries(team.environments).map(([environment, { open }]) => renderCard(environment, open))}
      </div>
      <CheckTime query={services} />
    </>
  );
}

interface HostRowsProps {
  readonly team: Team;
  readonly environment: string;
  readonly hosts: readonly EnrolledHost[];
  /** True if `hosts` has only those that the user may remove. */
  readonly isRestricted: boolean;
}

/** Lists the hosts of an environment's own groups, and of the groups in its `runs_on`. */
function HostRows({ team, environment, hosts, isRestricted }: HostRowsProps): JSX.Element {
  const { permissions, teams } = useSession();
  const places = [
    ...listOwnPlaces({ team: team.name, environment }),
    ...(team.environments[environment]?.runs_on ?? []),
  ];
  const patterns = places.flatMap(listPlaceGroups);
  const includes = (group: string): boolean => {
    // An environment's own groups run no other services, even if a pattern matches them.
    const owner = parseOwnedName(group);
    const isOwned = teams.some((one) => one.name === owner?.team && Object.hasOwn(one.environments, owner.environment));
    if (isOwned) return owner?.team === team.name && owner.environment === environment;
    return patterns.some((one) => (one.endsWith('*') ? group.startsWith(one.slice(0, -1)) : group === one));
  };
  const seesAll = !isRestricted || patterns.every((one) => permissions.can(`sys/hosts/groups/${one}/remove`, 'update'));
  const rows = hosts
    .filter(({ group }) => includes(group))
    .map(({ name, state }) => (
      <p key={name} class="title">
        <code>{name}</code>
        <small class={['enrolled', 'invited'].includes(state) ? undefined : 'gone'}>{state}</small>
      </p>
    ));
  return (
    <>
      <Rows empty={seesAll ? 'None' : hiddenText} rows={rows} />
      {seesAll || rows.length === 0 ? null : <p class="muted">There may be others, which you may not see</p>}
    </>
  );
}

function Rows({ rows, empty }: { readonly rows: readonly JSX.Element[]; readonly empty: string }): JSX.Element {
  const others = rows.slice(visibleRowsMax);
  return (
    <div>
      {rows.length === 0 ? <p class="muted">{empty}</p> : rows.slice(0, visibleRowsMax)}
      {others.length === 0 ? null : <Disclosure title={`${others.length} more`} render={() => others} />}
    </div>
  );
}
