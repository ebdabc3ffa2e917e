import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { type QueryState, useQuery } from '../../api/use-query.ts';
import { CopyButton } from '../../components/masked-value.tsx';
import { EmptyState } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { buildLink } from '../../router.ts';
import { type Check, checks, type Finding } from './checks.ts';
import { type Item, type ItemList, itemLists, visibleItemsMax } from './items.ts';
import { accessChecks, serviceCheck } from './access-checks.ts';

const guides = [
  { id: 'ca', folder: 'sys/mounts/', title: 'Certificate authority', text: 'Issue short-lived TLS certificates.' },
  { id: 'database', folder: 'sys/mounts/', title: 'Database', text: 'Give each client its own expiring account.' },
  {
    id: 'kubernetes',
    folder: 'sys/auth/',
    title: 'Kubernetes login',
    text: 'Let pods log in with their service accounts.',
  },
];
const detailsMax = 5;

/** Shows what needs attention, the guided setups that the token may follow, and its secrets and roles. */
export function OverviewPage(): JSX.Element {
  const { permissions } = useSession();
  const allowedChecks = useAllowedChecks();
  const allowedGuides = guides.filter(({ folder }) => permissions.canBelow(folder, 'create', 'update'));
  return (
    <>
      <h1>Overview</h1>
      <ul class="rows checks" aria-label="Status">
        {allowedChecks.map((check) => (
          <CheckRow key={check.title} check={check} />
        ))}
      </ul>
      {allowedGuides.length === 0 ? null : (
        <section>
          <h2>Guided setup</h2>
          <div class="side-by-side">
            {allowedGuides.map(({ id, title, text }) => (
              <a key={id} class="panel card" href={buildLink('setup', [id])}>
                <strong>{title}</strong>
                <span class="muted">{text}</span>
              </a>
            ))}
          </div>
        </section>
      )}
      <ItemSections explainsEmpty={allowedChecks.length + allowedGuides.length === 0} />
    </>
  );
}

/** Shows one line for each check that needs attention or could not run, above the list of services. */
export function AttentionList(): JSX.Element {
  return (
    <ul class="rows checks brief" aria-label="Needs attention">
      {useAllowedChecks()
        .filter((check) => check !== serviceCheck)
        .map((check) => (
          <CheckRow key={check.title} check={check} isBrief />
        ))}
    </ul>
  );
}

function useAllowedChecks(): readonly Check[] {
  const { namespace, permissions, mounts } = useSession();
  return [...checks, ...accessChecks].filter(
    ({ isRootOnly, isAllowed }) => (!isRootOnly || namespace === '') && isAllowed(permissions, mounts),
  );
}

function ItemSections({ explainsEmpty }: { readonly explainsEmpty: boolean }): JSX.Element {
  const session = useSession();
  const [query] = useQuery('items', async (signal) => {
    const lists = await Promise.all(itemLists.map(async (kind) => ({ kind, items: await kind.list(session, signal) })));
    return lists.filter(({ items }) => items.length > 0);
  });
  return (
    <QueryResult query={query} resource="your secrets and roles">
      {(lists) =>
        lists.length === 0 && explainsEmpty ? (
          <EmptyState title="You have no secrets or roles here">
            <p>
              Ask an administrator for access, switch the namespace, or <a href={buildLink('access')}>check a path</a>.
            </p>
          </EmptyState>
        ) : (
          lists.map(({ kind, items }) => <ItemSection key={kind.title} kind={kind} items={items} />)
        )
      }
    </QueryResult>
  );
}

function ItemSection({ kind, items }: { readonly kind: ItemList; readonly items: readonly Item[] }): JSX.Element {
  return (
    <section aria-label={kind.title}>
      <header class="title">
        <h2>{kind.title}</h2>
        {items.length > visibleItemsMax ? <a href={kind.href}>Show all</a> : null}
      </header>
      <p class="muted">This list is a sample. {kind.hint}</p>
      <ul class="rows items">
        {items.slice(0, visibleItemsMax).map(({ path, href, command }) => (
          <li key={path}>
            <a class="mono" href={href}>
              {path}
            </a>
            <code>{command}</code>
            <CopyButton text={command} label="Copy command" name={`for ${path}`} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function describeResult(result: QueryState<Finding>): {
  readonly style: string;
  readonly state: string;
  readonly summary: string;
} {
  if (result.kind === 'loading') return { style: '', state: '', summary: 'Checking …' };
  if (result.kind === 'failed') return { style: '', state: 'Not checked', summary: result.error.message };
  const { needsAttention, isIncomplete = false, summary } = result.value;
  if (isIncomplete && !needsAttention) return { style: '', state: 'Incomplete', summary };
  return needsAttention ? { style: 'late', state: 'Attention', summary } : { style: 'ok', state: 'OK', summary };
}

interface CheckRowProps {
  readonly check: Check;
  readonly isBrief?: boolean;
}

function CheckRow({ check: { title, href, run }, isBrief = false }: CheckRowProps): JSX.Element | null {
  const session = useSession();
  const [result] = useQuery(title, (signal) =>
    run((path, options) => session.request(path, { ...options, signal }), Date.now(), session),
  );
  if (result.kind === 'failed' && result.error.status === 403) return null;
  const { style, state, summary } = describeResult(result);
  if (isBrief && style !== 'late' && result.kind !== 'failed') return null;
  const details = result.kind === 'loaded' && !isBrief ? (result.value.details ?? []) : [];
  return (
    <li class={style}>
      <span class="state">{state}</span>
      <div>
        <p class="title">
          {result.kind === 'loaded' ? (
            <a href={isBrief ? buildLink('overview') : href}>{title}</a>
          ) : (
            <span>{title}</span>
          )}
          <span class={style === 'late' ? undefined : 'muted'}>{summary}</span>
        </p>
        {details.slice(0, detailsMax).map((detail) => (
          <small class="mono">{detail}</small>
        ))}
        {details.length > detailsMax ? <small>And {details.length - detailsMax} more.</small> : null}
      </div>
    </li>
  );
}
