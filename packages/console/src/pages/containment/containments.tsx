import type { ObjectReference } from '@lockstep/reports/access-reports';
import type { ContainedPrincipal, Containment } from '@lockstep/reports/containment-reports';
import type { JSX } from 'preact';
import { listContainments } from '../../api/containment.ts';
import { normalizeNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { Breadcrumbs, type Link } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink } from '../../router.ts';

export const containmentBreadcrumbs: readonly Link[] = [
  { name: 'Access', href: buildLink('access') },
  { name: 'Containments', href: buildLink('access', ['containments']) },
];

export const stateLabels = { ending: 'Blocked, and still revoking', contained: 'Blocked', released: 'Released' };

const pollIntervalMs = 10_000;
const userPathPattern = /^auth\/(.+)\/users\/([^/]+)$/;

/** Names a principal for a person. A credential keeps its own name, because its holder is not contained. */
export function formatPrincipal({ kind, name, holder_name: holder }: ContainedPrincipal): string {
  if (holder === '') return name;
  return kind === 'entity' ? holder : `${name} of ${holder}`;
}

const columns: Columns<Containment> = {
  Principal: (containment) => (
    <>
      <a class="mono" href={buildLink('access', ['containment', containment.id])}>
        {formatPrincipal(containment)}
      </a>
      <p class="muted">{containment.reason}</p>
    </>
  ),
  State: ({ state }) => <span class={state === 'ending' ? 'caution' : undefined}>{stateLabels[state]}</span>,
  Contained: ({ contained_time: time, contained_by: author }) => (
    <>
      <RelativeTime time={time} /> <small>by {author}</small>
    </>
  ),
};

export function ContainmentsPage(): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery('containments', (signal) => listContainments(request, signal), pollIntervalMs);
  return (
    <>
      <Breadcrumbs links={containmentBreadcrumbs.slice(0, 1)} current="Containments" />
      <header class="title">
        <h1>Containments</h1>
        <ContainLink principal="" />
      </header>
      <QueryResult query={query} resource="the containments" showsCheckTime>
        {(items) => (
          <PagedTable
            title="In this namespace"
            empty="No principal has been contained."
            source={{ items, total: items.length }}
            columns={columns}
          />
        )}
      </QueryResult>
    </>
  );
}

function ContainLink({ principal }: { readonly principal: string }): JSX.Element {
  return (
    <IfAllowed path="sys/containment/contain" to="sudo">
      <a class="button" href={buildLink('access', ['contain', principal])}>
        Contain or offboard
      </a>
    </IfAllowed>
  );
}

/** Links from a principal's page to its containment, or to the form that starts one. */
export function ContainmentAction(object: ObjectReference): JSX.Element | null {
  const { kind, path, namespace } = object;
  const session = useSession();
  const isLocal = normalizeNamespace(namespace) === session.namespace;
  // A user has no entity before her first login.
  const isUser = kind === 'role' && userPathPattern.test(path);
  const isContainable = isUser || kind === 'entity' || kind === 'token' || kind === 'secret-id';
  const isListed = isLocal && (isContainable || kind === 'role') && session.permissions.can('sys/containment', 'sudo');
  const [query] = useQuery(path, async (signal) => (isListed ? await listContainments(session.request, signal) : []));
  if (query.kind === 'loading') return null;
  const found =
    query.kind === 'loaded'
      ? query.value.find(({ state, paths }) => state !== 'released' && paths.includes(path))
      : undefined;
  if (found !== undefined)
    return (
      <a class="gone" href={buildLink('access', ['containment', found.id])}>
        Contained: see the status
      </a>
    );
  return isLocal && isContainable ? <ContainLink principal={toSelector(object)} /> : null;
}

/**
 * Returns the name under which `sys/containment` finds an object.
 * A credential without an API path has that name as its path.
 */
function toSelector({ name, path }: ObjectReference): string {
  if (path.startsWith('identity/')) return `entity:${name}`;
  return path.replace(userPathPattern, 'login:$1/$2').replace(/^auth\/token\/accessors\//, 'accessor:');
}
