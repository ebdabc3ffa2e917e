import type { UnusedReport } from '@lockstep/reports/access-reports';
import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Login } from './login.ts';
import type { Mount } from './mounts.ts';
import type { Permissions } from './permissions.ts';
import type { Requester } from './request.ts';
import type { ListedTeam } from './teams.ts';

/** The current login, in the selected namespace. */
export interface Session extends Login {
  /** The namespace to which requests go unless they name another one. */
  readonly namespace: string;
  /** The namespace of the token, which works there and below. */
  readonly tokenNamespace: string;
  /** What the token may do in `namespace`. */
  readonly permissions: Permissions;
  /** The secrets engines in which the token may do something. */
  readonly mounts: readonly Mount[];
  /** True if the token may ask for temporary access, or can see a request for it. */
  readonly usesAccessRequests: boolean;
  /** The teams that the token can read. */
  readonly teams: readonly ListedTeam[];
  /** Reads the permissions, mounts and teams again, as a navigation does. */
  readonly refreshAccess: () => void;
  readonly request: Requester;
  /** The report that is too expensive to repeat on each visit to the home page. */
  readonly homeCache: Map<'unused', { readonly requestedMs: number; readonly report: Promise<UnusedReport> }>;
  /** Continues with another login of the same user. */
  readonly replace: (login: Login) => void;
  /** Returns to the login page, which shows `reason`. */
  readonly end: (reason?: string) => void;
}

export const SessionContext: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === undefined) throw new Error('useSession requires a SessionContext provider');
  return session;
}
