import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { CopyButton } from '../../components/masked-value.tsx';
import { EmptyState } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { buildLink } from '../../router.ts';
import { AttentionList } from './attention.tsx';
import { type Item, type ItemList, itemLists, visibleItemsMax } from './items.ts';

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

/** Shows what needs attention, the guided setups that the token may follow, and its secrets and roles. */
export function HomePage(): JSX.Element {
  const { permissions } = useSession();
  const allowedGuides = guides.filter(({ folder }) => permissions.canBelow(folder, 'create', 'update'));
  return (
    <>
      <h1>Home</h1>
      <AttentionList />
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
      <ItemSections explainsEmpty={allowedGuides.length === 0 && !permissions.canBelow('sys/services/', 'read')} />
    </>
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
  const visible = items.slice(0, visibleItemsMax);
  return (
    <section aria-label={kind.title}>
      <header class="title">
        <h2>{kind.title}</h2>
        {items.length > visibleItemsMax ? <a href={kind.href}>Show all</a> : null}
      </header>
      <p class="muted">
        This list is a sample. {kind.hint}
        {visible.every(({ isConfirmed }) => isConfirmed)
          ? ''
          : ' Some paths are named only by your policies, and may not exist.'}
      </p>
      <ul class="rows items">
        {visible.map(({ path, href, command }) => (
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
