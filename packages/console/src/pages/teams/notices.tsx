// What other pages say about the objects of a team.
import { getTeamGroupName, parseOwnedPath, teamRoles } from '@lockstep/service/team-names';
import type { JSX } from 'preact';
import { type Session, useSession } from '../../api/session.ts';
import { EmptyState } from '../../components/notices.tsx';
import { buildLink } from '../../router.ts';

/** Returns the team that derives the policy or group at an API path, if the token can see that team. */
export function useDerivingTeam(path: string): string | undefined {
  const { teams } = useSession();
  const group = /^(?:sys\/policies\/acl\/team|identity\/group\/name)\/(.+)$/.exec(path.toLowerCase())?.[1];
  return teams.find(({ name, environments }) =>
    [...teamRoles, ...Object.keys(environments)].some((part) => getTeamGroupName(name, part) === group),
  )?.name;
}

export function TeamDerivedNotice({ team }: { readonly team: string | undefined }): JSX.Element | null {
  return team === undefined ? null : (
    <p class="verdict late" role="note">
      This is read-only, because the server derives it from the team <a href={buildLink('teams', [team])}>{team}</a>.
      Change the team instead.
    </p>
  );
}

/** Returns the caller's team, if the secret at an API path is in a protected environment that she cannot use. */
export function findProtectingTeam({ teams, permissions }: Session, path: string): string | undefined {
  const owner = parseOwnedPath(path);
  if (owner === undefined || permissions.can(path, 'read', 'create', 'update')) return undefined;
  const team = teams.find(({ name, role }) => name === owner.team && role !== null);
  return team?.environments[owner.environment]?.open === false ? team.name : undefined;
}

export function ProtectedNotice({ team }: { readonly team: string }): JSX.Element {
  return (
    <EmptyState title="This environment is protected">
      <p>
        To use its secrets, request access on the page of <a href={buildLink('teams', [team])}>{team}</a>.
      </p>
    </EmptyState>
  );
}
