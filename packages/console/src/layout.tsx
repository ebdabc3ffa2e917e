import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type JsonObject, asObject, asString } from './api/fields.ts';
import { formatNamespace } from './api/namespace-path.ts';
import { unrestricted } from './api/permissions.ts';
import { SessionContext, useSession } from './api/session.ts';
import { useQuery } from './api/use-query.ts';
import { NamespacePicker } from './pages/namespaces/namespace-picker.tsx';
import {
  type Access,
  homeSection,
  readAccess,
  type Section,
  sections,
  sectionsByJob,
  teamsSection,
} from './sections.ts';
import { ClusterLogo, type ClusterLogoMember } from './components/cluster-logo.tsx';
import { EmptyState, ErrorMessage } from './components/notices.tsx';
import { SessionPanel } from './components/session-panel.tsx';
import { navigate, buildLink, type HashRoute, selectNamespace, useHashRoute, useReloadCount } from './router.ts';
import { useWarnings, WarningContext } from './api/use-warnings.ts';
import { ServerWarnings } from './components/server-warnings.tsx';
import { PageError, PageErrorContext } from './components/action-errors.tsx';
import { UnfinishedInput } from './components/unfinished-input.tsx';

const pollIntervalMs = 3_000;
const unknownAccess: Access = { ...unrestricted, mounts: [], teams: [], isTeamOnly: false, usesAccessRequests: true };

interface LayoutProps {
  readonly isWaiting: boolean;
  readonly onTokenRenewed: (self: JsonObject) => void;
}

/** Renders the navigation, cluster status and session status around the current page. */
export function Layout(props: LayoutProps): JSX.Element {
  const route = useHashRoute();
  const session = useSession();
  const [query, refresh] = useQuery(session.namespace, (signal) => readAccess(session, signal));
  // Policies and mounts may change during a session, and with a new login in another tab.
  const hasNavigated = useRef(false);
  useEffect(() => {
    if (hasNavigated.current) refresh();
    hasNavigated.current = true;
  }, [[route.section, ...route.parts].join('/'), session.self['accessor']]);
  // After a failure, as in a locked namespace, each page reports its own error. The last result stays, because a page
  // that lost its team or mount would close its dialog.
  const last = useMemo(() => ({ access: unknownAccess }), [session.namespace]);
  if (query.kind === 'loaded') last.access = query.value;
  const access = query.kind === 'loading' ? undefined : last.access;
  // Pages would take this 404 for an empty list.
  const isNamespaceMissing = query.kind === 'failed' && query.error.subcode === 'unknown-namespace';
  const [request, warnings] = useWarnings(session);
  useLayoutEffect(() => warnings.clear('reads'), [session.namespace, location.hash]);
  const restricted = useMemo(() => {
    const { mounts, teams, usesAccessRequests, ...permissions } = access ?? unknownAccess;
    return { ...session, request, permissions, mounts, teams, usesAccessRequests, refreshAccess: refresh };
  }, [session, access]);
  return (
    <SessionContext.Provider value={restricted}>
      <WarningContext.Provider value={warnings}>
        <Frame {...props} route={route} access={access} isNamespaceMissing={isNamespaceMissing} />
      </WarningContext.Provider>
    </SessionContext.Provider>
  );
}

interface FrameProps extends LayoutProps {
  readonly route: HashRoute;
  /** Undefined while it is loading. */
  readonly access: Access | undefined;
  readonly isNamespaceMissing: boolean;
}

function Frame({ isWaiting, onTokenRenewed, route, access, isNamespaceMissing }: FrameProps): JSX.Element {
  const { namespace } = useSession();
  const isAvailable = ({ isRootOnly = false }: Section): boolean => !isRootOnly || namespace === '';
  const start = access?.isTeamOnly === true ? teamsSection : homeSection;
  const active = sections.find(({ section }) => section === route.section) ?? start;
  const isListed = (item: Section): boolean =>
    isAvailable(item) &&
    access !== undefined &&
    !(access.isTeamOnly && item.isOutsideTeams === true) &&
    item.isOffered?.(access) !== false;
  const reloadCount = useReloadCount();
  const isSearching = route.section === 'find';
  const heading = useRef<HTMLElement>(null);
  const routeKey = [namespace, route.section, ...route.parts].join('/');
  // Only a narrow window hides the menu.
  const [isMenuOpen, setMenuOpen] = useState(false);
  const [pageError, setPageError] = useState('');
  // Move focus after navigation, so that screen readers announce the new page.
  useLayoutEffect(() => {
    heading.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
    setMenuOpen(false);
  }, [routeKey]);
  useLayoutEffect(() => setPageError(''), [namespace, location.hash]);
  const renderPage = (): JSX.Element | null => {
    if (isNamespaceMissing) return <MissingNamespacePage />;
    if (!isAvailable(active)) return <RootOnlyPage name={active.name ?? ''} />;
    // The key discards the data of another namespace, or from before a reload.
    return access === undefined ? null : <active.Page key={`${namespace} ${reloadCount}`} {...route} />;
  };
  return (
    <div class="frame">
      <a
        class="skip"
        href="#page"
        onClick={(event) => {
          event.preventDefault();
          heading.current?.focus();
        }}
      >
        Skip to content
      </a>
      <header class="side">
        <HeaderLogo
          showsMembers={access !== undefined && (namespace !== '' || access.can('sys/cluster/members', 'read'))}
        />
        <NamespacePicker />
        <button type="button" class="quiet menu" aria-expanded={isMenuOpen} onClick={() => setMenuOpen(!isMenuOpen)}>
          Menu
        </button>
        <SearchBox query={isSearching ? (route.query.get('q') ?? '') : ''} />
        <Navigation active={active} isListed={isListed} />
        <UnfinishedInput />
        <SessionPanel onTokenRenewed={onTokenRenewed} />
      </header>
      <main id="page" ref={heading} tabIndex={-1}>
        {isWaiting ? (
          <p class="waiting" role="status">
            The cluster is electing a leader, or this node is unreachable. Retrying automatically.
          </p>
        ) : null}
        <ServerWarnings />
        <PageError text={pageError} />
        <PageErrorContext.Provider value={setPageError}>{renderPage()}</PageErrorContext.Provider>
      </main>
    </div>
  );
}

function Navigation(props: { readonly active: Section; readonly isListed: (item: Section) => boolean }): JSX.Element {
  const renderLinks = (items: readonly Section[]): readonly JSX.Element[] =>
    items.filter(props.isListed).map(({ section, name }) => (
      <a key={section} href={buildLink(section)} aria-current={section === props.active.section ? 'page' : undefined}>
        {name}
      </a>
    ));
  const groups = Object.entries(sectionsByJob).filter(([, items]) => items.some(props.isListed));
  return (
    <nav aria-label="Sections">
      {renderLinks([homeSection, teamsSection])}
      {groups.map(([job, items]) => (
        <div key={job} role="group" aria-label={job}>
          <small aria-hidden="true">{job}</small>
          {renderLinks(items)}
        </div>
      ))}
    </nav>
  );
}

function MissingNamespacePage(): JSX.Element {
  const { namespace, tokenNamespace } = useSession();
  return (
    <>
      <h1>Namespace not found</h1>
      <ErrorMessage text={`The namespace ${namespace} does not exist, or is being deleted.`} />
      {namespace === tokenNamespace ? null : (
        <button type="button" onClick={() => selectNamespace(tokenNamespace)}>
          Switch to {formatNamespace(tokenNamespace)}
        </button>
      )}
    </>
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

function HeaderLogo({ showsMembers }: { readonly showsMembers: boolean }): JSX.Element {
  const { request, tokenNamespace } = useSession();
  const [state] = useQuery(
    String(showsMembers),
    async (signal): Promise<JsonObject> =>
      showsMembers && tokenNamespace === ''
        ? (await request('sys/cluster/members', { signal, namespace: '' })).data
        : {},
    pollIntervalMs,
  );
  const members =
    state.kind === 'loaded' && Array.isArray(state.value['members']) ? state.value['members'].map(asObject) : [];
  const indicators: readonly ClusterLogoMember[] = members.map((member) => ({
    name: asString(member['name']),
    state: member['is_reachable'] !== true ? 'unreachable' : member['is_leader'] === true ? 'leader' : 'follower',
  }));
  return (
    <a class="mark" href={buildLink('')}>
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
