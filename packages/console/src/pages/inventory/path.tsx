import type { PathGrant, PathReport } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { normalizeNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import {
  Diagram,
  type DiagramNode,
  formatConditions,
  listIntermediaries,
  toDiagramNode,
} from '../../reports/diagram.tsx';
import { EvidenceNote } from '../../reports/evidence.tsx';
import { PrincipalLink } from '../../reports/links.tsx';
import { PagedList, PagedTable } from '../../reports/paged-list.tsx';
import { recordedUseColumns } from '../../reports/recorded-uses.tsx';
import { type LoadedReport, useReport } from '../../reports/use-report.ts';
import { buildLink } from '../../router.ts';
import { indirectColumns } from '../../reports/indirect-access.tsx';

/** Page that shows who can use a path, and who did. */
export function PathPage({ path }: { readonly path: string }): JSX.Element {
  const query = useReport('path', { path });
  const report = query.kind === 'loaded' ? query.value.report : undefined;
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current="Path" />
      <h1 class="mono">{report?.display_path ?? path}</h1>
      {report === undefined ? null : <PathNotes {...report} />}
      <QueryResult query={query} resource="the access report">
        {(loaded) => <PathSections {...loaded} />}
      </QueryResult>
    </>
  );
}

/** The same report on a secret's own page. It is omitted if the token may not read it. */
export function SecretAccess({ path }: { readonly path: string }): JSX.Element | null {
  const query = useReport('path', { path });
  if (query.kind === 'failed')
    return query.error.status === 403 ? null : (
      <p class="evidence late">The readers are unknown: {query.error.message}</p>
    );
  return (
    <QueryResult query={query} resource="the readers">
      {(loaded) => <PathSections {...loaded} />}
    </QueryResult>
  );
}

function PathNotes({ namespace, path, display_path: shortPath, target }: PathReport): JSX.Element {
  const session = useSession();
  const isLocal = normalizeNamespace(namespace) === session.namespace;
  const mount = session.mounts.find((item) => shortPath.startsWith(`${item.path}/`))?.path;
  return (
    <p class="notes">
      <span>
        API path <b class="mono">{path}</b>
      </span>
      {target === 'missing-secret' ? <span class="caution">No secret exists at this path</span> : null}
      {isLocal && target === 'secret' && mount !== undefined ? (
        <a href={buildLink('secrets', [mount, ...shortPath.slice(mount.length + 1).split('/')])}>Open the secret</a>
      ) : null}
      {isLocal && session.permissions.can('sys/audit-query', 'sudo') ? (
        <a href={buildLink('audit', [], { path: target === 'folder' ? `${path}*` : path })}>Search the audit log</a>
      ) : null}
    </p>
  );
}

function PathSections({ report, select }: LoadedReport<PathReport>): JSX.Element {
  const qualifier = report.is_restricted ? ' that you may see' : '';
  const kind = report.target === 'missing-secret' ? 'path' : report.target;
  const root = { id: '', kind, content: <b>{/[^/]*\/?$/.exec(report.display_path)?.[0]}</b> };
  return (
    <>
      <PagedTable
        title={`Who has not read version ${report.current_version?.version}`}
        empty={
          (report.current_version?.version ?? 0) > 1
            ? `No recorded reader${qualifier} still needs to read this version.`
            : undefined
        }
        hint="These callers have read the secret, but no read of this version is recorded, or their hosts report an earlier one."
        source={select(({ current_version: version }) => version?.not_read_by ?? { items: [], total: 0 })}
        columns={recordedUseColumns}
      />
      <PagedList title="Who can" source={select(({ can }) => can)} empty={`No principal${qualifier} has access.`}>
        {(grants) => (
          <Diagram
            label={`How each principal reaches ${report.display_path}`}
            direction="to-root"
            chains={grants.flatMap(listChains).map((chain) => [root, ...chain])}
          />
        )}
      </PagedList>
      <PagedTable
        title="Access through another principal"
        source={select(({ indirect }) => indirect)}
        columns={indirectColumns}
      />
      <PagedTable
        title="Who did"
        source={select(({ did }) => did)}
        empty={`No use${qualifier} is recorded in this period.`}
        columns={recordedUseColumns}
      />
      <PagedTable
        title="Administrators"
        hint="These principals may be able to give themselves access to any path."
        source={select(({ administrators }) => administrators)}
        columns={indirectColumns}
      />
      <EvidenceNote {...report} notes={[...report.notes, ...report.indirect_notes]} />
    </>
  );
}

/** Lists the ways from each of a grant's rules to its principal. */
function listChains({ principal, capabilities, conditions, rules }: PathGrant): readonly (readonly DiagramNode[])[] {
  const note = `can ${capabilities.includes('root') ? 'do everything' : capabilities.join(', ')}`;
  // The diagram already shows the login that an entity needs.
  const warning = formatConditions(conditions.filter((condition) => condition !== 'login'));
  const isDenied = capabilities.includes('deny');
  const leaf = {
    ...toDiagramNode(principal),
    ...(isDenied ? { warning: 'denied after this login' } : { note, warning }),
  };
  if (rules.length === 0) return [[leaf]];
  return rules.map((rule) => [
    {
      id: JSON.stringify([rule.policy, rule.rule]),
      kind: 'policy and rule',
      content: (
        <>
          <PrincipalLink {...rule.policy} />
          <code>{rule.rule}</code>
        </>
      ),
    },
    ...listIntermediaries(principal, rule).toReversed().map(toDiagramNode),
    leaf,
  ]);
}
