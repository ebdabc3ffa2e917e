// The lists that a dry run and a containment's status have in common.
import type {
  ContainmentLists,
  ContainmentStatus,
  CredentialCounts,
  CredentialList,
  RemainingItem,
} from '@lockstep/contract/containment-reports';
import type { ComponentChildren, JSX } from 'preact';
import { joinNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { formatCount } from '../../components/count.ts';
import { RelativeTime } from '../../components/time.tsx';
import { credentialColumns } from '../../reports/credentials.tsx';
import { PathLink, PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';

const remainingLists = [
  ['replace', 'Replace', 'The principal may know these values. Each leaves the list when you replace it.'],
  ['valid_elsewhere', 'Valid elsewhere', 'Other systems accept these credentials until they expire.'],
  ['review', 'Review', 'The principal changed these paths.'],
] as const;

interface RemainingListsProps {
  readonly lists: ContainmentLists;
  readonly readFrom?: (offset: number) => Promise<ContainmentLists>;
  readonly actions?: Columns<RemainingItem>;
}

/** Shows what Lockstep cannot end by itself. */
export function RemainingLists({ lists, readFrom, actions }: RemainingListsProps): JSX.Element {
  const columns: Columns<RemainingItem> = {
    Item: (item) => <ItemSummary {...item} />,
    'Next step': ({ action }) => action,
    ...actions,
  };
  return (
    <>
      {remainingLists.map(([list, title, hint]) => (
        <PagedTable
          // The key discards the later pages when an item leaves the list.
          key={`${list} ${lists[list].total}`}
          {...{ title, hint, columns }}
          source={{
            ...lists[list],
            ...(readFrom && { readFrom: async (offset: number) => (await readFrom(offset))[list].items }),
          }}
        />
      ))}
    </>
  );
}

export function ItemSummary(item: RemainingItem): JSX.Element {
  const { last_used: lastUsed, valid_until: validUntil, path } = item;
  const session = useSession();
  const namespace = joinNamespace(item.namespace.startsWith('/') ? '' : session.namespace, item.namespace);
  // A user's report leads to the form that replaces the password.
  const isUser = item.kind === 'login' && /\/users\/[^/]+$/.test(path);
  return (
    <>
      {isUser ? (
        <code>
          <PrincipalLink namespace={namespace} path={path} name={path} />
        </code>
      ) : (
        <PathLink namespace={namespace} path={path} />
      )}
      <p class="notes muted">
        {item.is_certain ? null : <span class="caution">possibly used</span>}
        {lastUsed === null ? null : (
          <span>
            last used <RelativeTime time={lastUsed} />
          </span>
        )}
        {validUntil === null ? null : (
          <span>
            expires <RelativeTime time={validUntil} />
          </span>
        )}
      </p>
    </>
  );
}

export function CredentialTable({
  title,
  list,
}: {
  readonly title: string;
  readonly list: CredentialList;
}): JSX.Element {
  const { namespace } = useSession();
  const items = list.items.map((item) => ({
    ...item,
    namespace: joinNamespace(namespace, item.namespace),
    expires: item.expire_time,
  }));
  return (
    <PagedTable
      title={title}
      hint={`${formatCredentialCounts(list.counts)}.`}
      source={{ items, total: list.total }}
      columns={credentialColumns}
    />
  );
}

const credentialNouns = [
  ['tokens', 'token'],
  ['leases', 'lease'],
  ['secret_ids', 'secret ID'],
  ['certificates', 'certificate'],
  ['acme_accounts', 'ACME account'],
  ['oidc_grants', 'OIDC grant'],
] as const;

export function formatCredentialCounts(counts: CredentialCounts): string {
  const present = credentialNouns.filter(([kind]) => counts[kind] > 0);
  return (
    new Intl.ListFormat('en-GB').format(present.map(([kind, noun]) => formatCount(counts[kind], noun))) ||
    'no stored credential'
  );
}

/** States why the lists may be incomplete, and the limits of the containment. */
export function Limits(props: {
  readonly lists: ContainmentLists;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const { evidence, notes } = props.lists;
  return (
    <div class={evidence.is_complete ? 'evidence' : 'evidence late'} role="note" aria-label="Evidence">
      {evidence.is_complete ? (
        <p>The evidence for these lists is complete.</p>
      ) : (
        <strong class="caution">
          The evidence is incomplete, so the lists may omit something.{' '}
          {evidence.is_dismissed ? 'An operator has accepted this.' : ''}
        </strong>
      )}
      {[...evidence.problems, ...notes].map((text) => (
        <p key={text}>{text}</p>
      ))}
      {props.children}
    </div>
  );
}

/** Says what remains, such as `2 to replace, 1 to review`. */
export function summarizeStatus(status: ContainmentStatus): string {
  if (status.is_resolved) return 'nothing remains';
  const { containment, evidence } = status;
  const counts = {
    'to replace': status.replace,
    'valid elsewhere': status.valid_elsewhere,
    'to review': status.review,
  };
  const parts = [
    ...(containment.state === 'ending' ? ['revoking credentials'] : []),
    ...Object.entries(counts).flatMap(([text, { total }]) => (total === 0 ? [] : `${total.toLocaleString()} ${text}`)),
    ...(evidence.is_complete || evidence.is_dismissed ? [] : ['incomplete evidence']),
  ];
  return parts.join(', ') || 'not resolved';
}
