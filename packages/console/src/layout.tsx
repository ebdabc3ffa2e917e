import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { type JsonObject, asObject, asString } from './api/fields.ts';
import { useSession } from './api/session.ts';
import { useQuery } from './api/use-query.ts';
import { AccessPage } from './pages/access.tsx';
import { AuditPage } from './pages/audit.tsx';
import { CertificatesPage } from './pages/certificates.tsx';
import { ClusterPage } from './pages/cluster.tsx';
import { CredentialsPage } from './pages/credentials.tsx';
import { SetupPage } from './pages/guides/setup.tsx';
import { HomePage } from './pages/home/home.tsx';
import { EnginesPage, IdentityPage } from './pages/mounts/engines.tsx';
import { NamespacePicker } from './pages/namespaces/namespace-picker.tsx';
import { NamespacesPage } from './pages/namespaces/namespaces.tsx';
import { ToolsPage } from './pages/tools/tools.tsx';
import { SearchPage } from './pages/search.tsx';
import { SecretsPage } from './pages/secrets.tsx';
import { TwoFactorPage } from './pages/two-factor.tsx';
import { ClusterLogo, type ClusterLogoMember } from './components/cluster-logo.tsx';
import { EmptyState } from './components/notices.tsx';
import { SessionPanel } from './components/session-panel.tsx';
import { navigate, buildLink, type HashRoute, selectNamespace, useHashRoute } from './router.ts';

interface Section {
  readonly section: string;
  /** Text of the navigation link. A section without one is reached from other pages. */
  readonly name?: string;
  /** True for a page about the whole cluster, which other namespaces cannot access. */
  readonly isRootOnly?: boolean;
  readonly Page: (route: HashRoute) => JSX.Element;
}

const home: Section = { section: 'home', name: 'Home', Page: HomePage };
const sections: readonly Section[] = [
  home,
  { section: 'secrets', name: 'Secrets', Page: SecretsPage },
  { section: 'certificates', name: 'Certificates', Page: CertificatesPage },
  { section: 'credentials', name: 'Credentials', Page: CredentialsPage },
  { section: 'tools', name: 'Tools', Page: ToolsPage },
  { section: 'engines', name: 'Engines', Page: EnginesPage },
  { section: 'access', name: 'Access', Page: AccessPage },
  { section: 'identity', name: 'Identity', Page: IdentityPage },
  { section: 'namespaces', name: 'Namespaces', Page: NamespacesPage },
  { section: 'audit', name: 'Audit', Page: AuditPage },
  { section: 'cluster', name: 'Cluster', Page: ClusterPage, isRootOnly: true },
  { section: 'find', Page: SearchPage },
  { section: 'setup', Page: SetupPage },
  { section: 'two-factor', Page: TwoFactorPage },
];
const pollIntervalMs = 3_000;

interface LayoutProps {
  readonly isWaiting: boolean;
  readonly onTokenRenewed: (self: JsonObject) => void;
}

/** Renders the navigation, cluster status and session status around the current page. */
export function Layout({ isWaiting, onTokenRenewed }: LayoutProps): JSX.Element {
  const route = useHashRoute();
  const { namespace } = useSession();
  const isAvailable = ({ isRootOnly = false }: Section): boolean => !isRootOnly || namespace === '';
  const active = sections.find(({ section }) => section === route.section) ?? home;
  const isSearching = route.section === 'find';
  const heading = useRef<HTMLElement>(null);
  const routeKey = [namespace, route.section, ...route.parts].join('/');
  // Move focus after navigation, so that screen readers announce the new page.
  useLayoutEffect(() => {
    heading.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [routeKey]);
  return (
    <div class="frame">
      <a class="skip" href="#page" onClick={(event) => (event.preventDefault(), heading.current?.focus())}>
        Skip to content
      </a>
      <header class="side">
        <HeaderLogo />
        <NamespacePicker />
        <SearchBox query={isSearching ? (route.query.get('q') ?? '') : ''} />
        <nav aria-label="Sections">
          {sections
            .filter((item) => item.name !== undefined && isAvailable(item))
            .map(({ section, name }) => (
              <a key={section} href={buildLink(section)} aria-current={section === active.section ? 'page' : undefined}>
                {name}
              </a>
            ))}
        </nav>
        <SessionPanel onTokenRenewed={onTokenRenewed} />
      </header>
      <main id="page" ref={heading} tabIndex={-1}>
        {isWaiting ? (
          <p class="waiting" role="status">
            The cluster is electing a leader, or this node is unreachable. Retrying automatically.
          </p>
        ) : null}
        {/* The key discards the data and the unsaved input of another namespace. */}
        {isAvailable(active) ? <active.Page key={namespace} {...route} /> : <RootOnlyPage name={active.name ?? ''} />}
      </main>
    </div>
  );
}

function RootOnlyPage({ name }: { readonly name: string }): JSX.Element {
  const { tokenNamespace } = useSession();
  return (
    <>
      <h1>{name}</h1>
      <EmptyState title="This page belongs to the root namespace">
        <p>It covers the whole cluster, so only the cluster's operators can use it.</p>
      </EmptyState>
      {tokenNamespace === '' ? (
        <button type="button" onClick={() => selectNamespace('', location.hash)}>
          Switch to root
        </button>
      ) : null}
    </>
  );
}

function HeaderLogo(): JSX.Element {
  const { request, tokenNamespace } = useSession();
  const [state] = useQuery(
    'mark',
    async (signal): Promise<JsonObject> =>
      tokenNamespace === '' ? (await request('sys/cluster/members', { signal, namespace: '' })).data : {},
    pollIntervalMs,
  );
  const members =
    state.kind === 'loaded' && Array.isArray(state.value['members']) ? state.value['members'].map(asObject) : [];
  const indicators: readonly ClusterLogoMember[] = members.map((member) => ({
    name: asString(member['name']),
    state: member['is_reachable'] !== true ? 'unreachable' : member['is_leader'] === true ? 'leader' : 'follower',
  }));
  return (
    <a class="mark" href={buildLink('home')}>
      <ClusterLogo members={indicators} />
      <span>Lockstep</span>
    </a>
  );
}

/** Search box for all secrets. Pressing `/` focuses it. */
function SearchBox({ query }: { readonly query: string }): JSX.Element {
  const box = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const isTyping =
        event.target instanceof HTMLElement && event.target.matches('input, textarea, select, [contenteditable]');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      box.current?.focus();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  return (
    <form
      role="search"
      class="find"
      onSubmit={(event) => {
        event.preventDefault();
        navigate(buildLink('find', [], { q: box.current?.value ?? '' }));
      }}
    >
      <input
        ref={box}
        type="search"
        aria-label="Find a secret"
        placeholder="Find a secret"
        defaultValue={query}
        key={query}
      />
      <kbd aria-hidden="true">/</kbd>
    </form>
  );
}
