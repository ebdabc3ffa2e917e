import type { UnusedKind, UnusedObject } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { useSession } from '../../api/session.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { capitalize, pluralize } from '../../forms/schema.ts';
import { EvidenceNote, PeriodTabs } from '../../reports/evidence.tsx';
import { ObjectChain, PathLink, PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { useReport } from '../../reports/use-report.ts';
import { buildLink } from '../../router.ts';

export const defaultUnusedDays = 90;

export const unusedKinds: readonly (readonly [kind: UnusedKind, noun: string])[] = [
  ['secret', 'secret'],
  ['role', 'login role'],
  ['engine-role', 'engine role'],
  ['secret-id', 'secret ID'],
  ['policy', 'policy'],
  ['entity', 'entity'],
];

const statusTexts = {
  unused: 'Not used',
  'not-recorded': 'Unknown: the record has gaps',
  'possibly-used': 'Possibly used',
  new: 'Too new to tell',
};

const columns: Columns<UnusedObject> = {
  Name: ({ kind, namespace, name, path }) =>
    kind === 'secret' || kind === 'engine-role' ? (
      <PathLink namespace={namespace} path={kind === 'secret' ? name : path} />
    ) : (
      <>
        <PrincipalLink namespace={namespace} path={path} name={name} />
        {path.startsWith('auth/') ? <small class="serial mono">{path}</small> : null}
      </>
    ),
  Status: ({ status }) => <span class={status === 'unused' ? 'caution' : undefined}>{statusTexts[status]}</span>,
  'Last use': ({ last_used: time }) => (time === null ? <small>none recorded</small> : <RelativeTime time={time} />),
};

/** Page that lists the objects without a recorded use. An empty `since` selects the whole record. */
export function UnusedPage({ since = `${defaultUnusedDays}d` }: { readonly since: string | undefined }): JSX.Element {
  const query = useReport('unused', { since: since || '0' });
  const { homeCache } = useSession();
  // The home page must not show an older result than this one.
  useEffect(() => homeCache.clear(), []);
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current="Unused access" />
      <h1>Unused access</h1>
      <p>
        These objects have no recorded use in the period. A process that read a secret earlier may still depend on it.
      </p>
      <PeriodTabs href={buildLink('access', ['unused'])} since={since} />
      <QueryResult query={query} resource="the report">
        {({ report, select }) => (
          <>
            <EvidenceNote {...report} />
            <PagedTable
              title="Policies that do not exist"
              source={select((found) => found.missing_policies)}
              columns={{
                Policy: ({ policy }) => <code>{policy}</code>,
                'Named by': (item) => <ObjectChain objects={[item.named_by]} />,
              }}
            />
            {unusedKinds.map(([kind, noun]) => (
              <PagedTable
                key={kind}
                title={capitalize(pluralize(noun))}
                source={select(({ unused }) => unused[kind])}
                empty={report.is_restricted ? 'None that you may see.' : 'None.'}
                columns={columns}
              />
            ))}
          </>
        )}
      </QueryResult>
    </>
  );
}
