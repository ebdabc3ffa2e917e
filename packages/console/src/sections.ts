// The console's pages, and the permissions for which the navigation offers each of them.
import { teamPolicyPrefix } from '@lockstep/service/team-names';
import type { JSX } from 'preact';
import { listMounts, type Mount } from './api/mounts.ts';
import { parsePermissions, type Permissions, unrestricted } from './api/permissions.ts';
import { hasStatus } from './api/request.ts';
import type { Session } from './api/session.ts';
import { AccessPage } from './pages/access.tsx';
import { AccessRequestsPage, hasGroupsOrRequests, listAccessRequests } from './pages/access-requests.tsx';
import { AuditPage } from './pages/audit.tsx';
import { CertificatesPage } from './pages/certificates.tsx';
import { ClusterPage } from './pages/cluster.tsx';
import { CredentialsPage } from './pages/credentials.tsx';
import { SetupPage } from './pages/guides/setup.tsx';
import { EnginesPage, IdentityPage } from './pages/mounts/engines.tsx';
import { NamespacesPage } from './pages/namespaces/namespaces.tsx';
import { EnvironmentsPage } from './pages/environments/environments.tsx';
import { HomePage } from './pages/home/home.tsx';
import { HostsPage } from './pages/services/hosts.tsx';
import { ServicesPage } from './pages/services/services.tsx';
import { ToolsPage } from './pages/tools/tools.tsx';
import { SearchPage } from './pages/search.tsx';
import { SecretsPage } from './pages/secrets.tsx';
import { TwoFactorPage } from './pages/two-factor.tsx';
import type { HashRoute } from './router.ts';
import { ChangePasswordPage } from './pages/change-password.tsx';
import { asStringArray } from './api/fields.ts';
import { listTeams } from './api/teams.ts';
import { TeamsPage } from './pages/teams/teams.tsx';

export type Access = Permissions &
  Pick<Session, 'mounts' | 'teams' | 'usesAccessRequests'> & {
    /** True if all of the user's access comes from her teams. She starts at their page. */
    readonly isTeamOnly: boolean;
  };

export interface Section {
  readonly section: string;
  /** Text of the navigation link. A section without one is reached from other pages. */
  readonly name?: string;
  /** True for a page about the whole cluster, which other namespaces cannot access. */
  readonly isRootOnly?: boolean;
  /** True for a page that the navigation omits for a user who has only her teams' access. */
  readonly isOutsideTeams?: boolean;
  /** Reports whether the page is useful to the token. A direct link opens the page in any case. */
  readonly isOffered?: (access: Access) => boolean;
  readonly Page: (route: HashRoute) => JSX.Element;
}

export async function readAccess(
  { request, namespace, tokenNamespace, self }: Session,
  signal: AbortSignal,
): Promise<Access> {
  const [permissions, mounts, teams, usesAccessRequests] = await Promise.all([
    request('sys/internal/ui/resultant-acl', { query: { wildcards: 'true' }, signal }).then(
      ({ data }) => parsePermissions(data, namespace, namespace !== tokenNamespace),
      (error: unknown) => (hasStatus(error, 403) ? unrestricted : Promise.reject(error)),
    ),
    listMounts(request, 'secret', signal),
    listTeams(request, signal),
    // Access rules authorize these requests, so the policies do not show who may send them.
    listAccessRequests(request, { limit: 1 }, signal).then(
      hasGroupsOrRequests,
      (error: unknown) => !hasStatus(error, 403),
    ),
  ]);
  const isUsable = ({ path }: Mount): boolean =>
    permissions.canBelow(`${path}/`, 'create', 'read', 'update', 'delete', 'list');
  const policies = [...asStringArray(self['policies']), ...asStringArray(self['identity_policies'])];
  const isTeamOnly =
    teams.length > 0 && policies.every((name) => name === 'default' || name.startsWith(teamPolicyPrefix));
  return { ...permissions, mounts: mounts.filter(isUsable), teams, isTeamOnly, usesAccessRequests };
}

const managesMounts = ({ canBelow }: Access): boolean => canBelow('sys/mounts/', 'create', 'update');
const usesEngine = (access: Access, ...types: readonly string[]): boolean =>
  managesMounts(access) || access.mounts.some(({ type }) => types.includes(type));

/** Engines that have their own page. The others are used through "Engines". */
const typesWithPage = ['kv', 'kv-v2', 'generic', 'pki', 'database', 'transit'];

function configuresEngines(access: Access): boolean {
  const isConfigured = ({ path, type }: Mount): boolean =>
    !typesWithPage.includes(type) ||
    ['config', 'roles', 'static-roles', 'keys'].some(
      (folder) => !type.startsWith('kv') && access.canBelow(`${path}/${folder}/`, 'create', 'update'),
    );
  return managesMounts(access) || access.can('sys/mounts', 'read') || access.mounts.some(isConfigured);
}

/** A token without mounts of its own may have some in child namespaces. */
const comparesKeys = (access: Access): boolean => usesEngine(access, 'kv-v2') || access.mounts.length === 0;

/** The section of a link that names no other. */
export const homeSection: Section = { section: '', name: 'Home', Page: HomePage, isOutsideTeams: true };

export const teamsSection: Section = {
  section: 'teams',
  name: 'Teams',
  Page: TeamsPage,
  isOffered: ({ teams }) => teams.length > 0,
};

/** The groups of the navigation. */
export const sectionsByJob: { readonly [job: string]: readonly Section[] } = {
  Deploy: [
    {
      section: 'services',
      name: 'Services',
      Page: ServicesPage,
      isOffered: ({ canBelow }) => canBelow('sys/services/', 'read', 'create'),
    },
    {
      section: 'environments',
      name: 'Environments',
      Page: EnvironmentsPage,
      isOutsideTeams: true,
      isOffered: comparesKeys,
    },
    { section: 'hosts', name: 'Hosts', Page: HostsPage, isOffered: ({ can }) => can('sys/hosts', 'read') },
  ],
  'Use secrets': [
    {
      section: 'secrets',
      name: 'Secrets',
      Page: SecretsPage,
      isOffered: (access) => usesEngine(access, 'kv', 'kv-v2', 'generic'),
    },
    {
      section: 'certificates',
      name: 'Certificates',
      Page: CertificatesPage,
      isOffered: (access) => usesEngine(access, 'pki'),
    },
    {
      section: 'credentials',
      name: 'Credentials',
      Page: CredentialsPage,
      isOffered: (access) => usesEngine(access, 'database') || access.canBelow('sys/leases/lookup/', 'list'),
    },
    {
      section: 'tools',
      name: 'Tools',
      Page: ToolsPage,
      isOffered: (access) => usesEngine(access, 'transit') || access.canBelow('sys/wrapping/', 'update'),
    },
  ],
  'Control access': [
    {
      section: 'access',
      name: 'Access',
      Page: AccessPage,
      isOutsideTeams: true,
      // The default policy allows reads and updates below `auth/token/`.
      isOffered: ({ canBelow }) =>
        canBelow('auth/', 'create', 'delete', 'list') ||
        ['sys/auth/', 'sys/policies/', 'sys/access/', 'sys/containment/'].some((folder) =>
          canBelow(folder, 'read', 'update', 'list'),
        ),
    },
    {
      section: 'requests',
      name: 'Temporary access',
      Page: AccessRequestsPage,
      isOffered: (access) => access.usesAccessRequests,
    },
    {
      section: 'identity',
      name: 'Identity',
      Page: IdentityPage,
      isOffered: ({ can }) =>
        ['entity/name', 'group/name', 'entity-alias/id', 'mfa/login-enforcement'].some((list) =>
          can(`identity/${list}/`, 'list'),
        ),
    },
    { section: 'audit', name: 'Audit', Page: AuditPage, isOffered: ({ can }) => can('sys/audit-query', 'sudo') },
  ],
  Operate: [
    { section: 'engines', name: 'Engines', Page: EnginesPage, isOutsideTeams: true, isOffered: configuresEngines },
    {
      section: 'namespaces',
      name: 'Namespaces',
      Page: NamespacesPage,
      isOffered: ({ can }) => can('sys/namespaces/', 'list'),
    },
    {
      section: 'cluster',
      name: 'Cluster',
      Page: ClusterPage,
      isRootOnly: true,
      isOffered: ({ can }) => can('sys/cluster/members', 'read'),
    },
  ],
};

export const sections: readonly Section[] = [
  ...Object.values(sectionsByJob).flat(),
  teamsSection,
  { section: 'find', Page: SearchPage },
  { section: 'password', Page: ChangePasswordPage },
  { section: 'setup', Page: SetupPage },
  { section: 'two-factor', Page: TwoFactorPage },
];
