import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { useSession } from '../../api/session.ts';
import { type ListedTeam, listTeams } from '../../api/teams.ts';
import { type QueryState, useQuery } from '../../api/use-query.ts';
import { LinkList } from '../../components/navigation.tsx';
import { ApiErrorNotice, EmptyState, LoadingIndicator } from '../../components/notices.tsx';
import { buildLink, type HashRoute } from '../../router.ts';
import { TeamPage } from './team.tsx';

const pollIntervalMs = 30_000;

/** Renders `#/teams/NAME`, and `#/teams`, which shows the only team or a list. */
export function TeamsPage({ parts: [name = ''] }: HashRoute): JSX.Element {
  const [teams, query] = useCurrentTeams();
  const team = name === '' && teams.length === 1 ? teams[0] : teams.find((one) => one.name === name);
  if (team !== undefined) return <TeamPage key={team.name} team={team} />;
  // The session also has no teams if they could not be read.
  if (teams.length === 0 && query.kind === 'failed') return <ApiErrorNotice error={query.error} resource="the teams" />;
  if (teams.length === 0 && query.kind === 'loading') return <LoadingIndicator resource="the teams" />;
  const rows = (query.kind === 'loaded' ? query.value : teams).map((one) => ({
    name: one.name,
    href: buildLink('teams', [one.name]),
    notes: [one.role ?? ''],
  }));
  return (
    <>
      <h1>Teams</h1>
      {rows.some((row) => name === '' || row.name === name) ? null : (
        <EmptyState title={name === '' ? 'You can see no team' : `You can see no team named ${name}`}>
          <p>A team's lead can add you to it.</p>
        </EmptyState>
      )}
      <LinkList rows={rows} />
    </>
  );
}

/**
 * Returns the session's teams, and their latest read. When a team or the user's role in it changes, reads her
 * permissions again too.
 */
function useCurrentTeams(): readonly [readonly ListedTeam[], QueryState<readonly ListedTeam[]>] {
  const { request, teams, refreshAccess } = useSession();
  // A read from before a change of the session's teams is out of date.
  const [query] = useQuery(JSON.stringify(teams), (signal) => listTeams(request, signal), pollIntervalMs);
  useEffect(() => {
    if (query.kind !== 'loaded' || JSON.stringify(query.value) === JSON.stringify(teams)) return;
    // A change of the user's own teams or roles could remove an open dialog, which may show a result only once.
    const keepsDialog = formatRoles(query.value) === formatRoles(teams);
    if (keepsDialog || document.querySelector('dialog[open]') === null) refreshAccess();
  }, [query.kind === 'loaded' ? query.value : undefined]);
  return [teams, query];
}

function formatRoles(teams: readonly ListedTeam[]): string {
  return JSON.stringify(teams.map(({ name, role }) => [name, role]));
}
