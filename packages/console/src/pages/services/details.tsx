import type { ComponentChildren, JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { Disclosure } from '../../forms/generated-form.tsx';

/** Reports whether the user works through a team, and so has no use for policies, owners and SPIFFE IDs. */
export function useTeamView(): boolean {
  const { teams, permissions } = useSession();
  return teams.length > 0 && !permissions.canBelow('sys/policies/acl/', 'create', 'update');
}

/** Content that a team's member sees only after opening it. */
export function Details({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return useTeamView() ? <Disclosure title="Details" render={() => children} /> : <>{children}</>;
}
