import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { LinkList } from '../../components/navigation.tsx';
import { EmptyState } from '../../components/notices.tsx';
import { buildLink, type HashRoute } from '../../router.ts';
import { TeamPage } from './team.tsx';

/** Renders `#/teams/NAME`, and `#/teams`, which shows the only team or a list. */
export function TeamsPage({ parts: [name = ''] }: HashRoute): JSX.Element {
  const { teams } = useSession();
  const team = name === '' && teams.length === 1 ? teams[0] : teams.find((one) => one.name === name);
  if (team !== undefined) return <TeamPage key={team.name} team={team} />;
  const rows = teams.map((one) => ({ name: one.name, href: buildLink('teams', [one.name]), notes: [one.role ?? ''] }));
  return (
    <>
      <h1>Teams</h1>
      {name === '' && teams.length > 0 ? null : (
        <EmptyState title={name === '' ? 'You can see no team' : `You can see no team named ${name}`}>
          <p>A team's lead can add you to it.</p>
        </EmptyState>
      )}
      <LinkList rows={rows} />
    </>
  );
}
