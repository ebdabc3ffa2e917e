import type { ObjectReference, PrincipalReport, ReportedRule } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { canSearchCredentials } from '../../api/access-reports.ts';
import { listMounts } from '../../api/mounts.ts';
import { listAncestors, normalizeNamespace } from '../../api/namespace-path.ts';
import { type Session, useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { EmptyState } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { capitalize } from '../../forms/schema.ts';
import { Diagram, formatConditions, listIntermediaries, toDiagramNode } from '../../reports/diagram.tsx';
import { EvidenceNote } from '../../reports/evidence.tsx';
import { formatKind, ObjectChain, PathLink, PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedList, PagedTable } from '../../reports/paged-list.tsx';
import { recordedUseColumns } from '../../reports/recorded-uses.tsx';
import { type LoadedReport, useReport } from '../../reports/use-report.ts';
import { buildLink } from '../../router.ts';
import { buildMountLink } from '../mounts/mount-list.tsx';
import { ObjectTabs } from './object-tabs.tsx';
import { credentialColumns } from '../../reports/credentials.tsx';
import { ContainmentAction } from '../containment/containments.tsx';
import { StepDescription } from '../../reports/indirect-access.tsx';

/** Page that shows what an entity, group, role, policy or credential can do, has done and holds. */
export function PrincipalPage({ name }: { readonly name: string }): JSX.Element {
  const { namespace, tokenNamespace } = useSession();
  const query = useReport('principal', { name });
  // An audit entry names the namespace of the request, and its caller may belong to an ancestor.
  const parent = listAncestors(namespace, tokenNamespace).at(-1);
  if (query.kind === 'failed' && query.error.status === 404 && parent !== undefined)
    return (
      <EmptyState title="This namespace has no such principal">
        <PrincipalLink namespace={parent} path={name} name="Look it up" />
      </EmptyState>
    );
  return (
    <QueryResult query={query} resource="the access report">
      {(loaded) => (
        <>
          <Header {...loaded.report} />
          <Relations {...loaded} />
          <Activity {...loaded} />
        </>
      )}
    </QueryResult>
  );
}

function Header({ principal, logins, is_disabled: isDisabled }: PrincipalReport): JSX.Element {
  const session = useSession();
  const [editLink] = useQuery(principal.path, (signal) => findEditLink(session, principal, signal));
  return (
    <>
      <Breadcrumbs
        links={[{ name: 'Access', href: buildLink('access') }]}
        current={capitalize(formatKind(principal))}
      />
      <header class="title">
        <h1 class="mono">{principal.login_name ?? principal.name}</h1>
        <ContainmentAction {...principal} />
      </header>
      {editLink.kind === 'loaded' && editLink.value !== undefined ? (
        <ObjectTabs path={principal.path} editLink={editLink.value} current="principal" />
      ) : null}
      <p class="notes">
        {isDisabled ? <em class="gone">Disabled</em> : null}
        {logins.map(({ auth_mount: mount, name }) => (
          <span key={mount + name}>
            Logs in at {mount} as <b>{name}</b>
          </span>
        ))}
      </p>
    </>
  );
}

async function findEditLink(
  session: Session,
  { kind, name, path, namespace }: ObjectReference,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (normalizeNamespace(namespace) !== session.namespace || !session.permissions.can(path, 'read')) return undefined;
  if (kind === 'policy') return buildLink('access', ['policy', name]);
  if (kind === 'entity' || kind === 'group') return buildMountLink('identity', [`${kind}/name`, name]);
  if (kind !== 'role') return undefined;
  const mount = (await listMounts(session.request, 'auth', signal)).find((item) => path.startsWith(`${item.path}/`));
  return mount && buildMountLink(mount.path, [path.slice(mount.path.length + 1, -name.length - 1), name]);
}

const memberTitles: { readonly [kind: string]: string } = {
  policy: 'Who has it',
  group: 'Members',
  role: 'Who has logged in',
};

function renderThrough({ through }: { readonly through: readonly ObjectReference[] }): JSX.Element {
  return through.length === 0 ? <small>directly</small> : <ObjectChain objects={through} />;
}

function getQualifier({ is_restricted: isRestricted }: PrincipalReport): string {
  return isRestricted ? ' that you may see' : '';
}

function Relations({ report, select }: LoadedReport<PrincipalReport>): JSX.Element {
  const { principal } = report;
  const qualifier = getQualifier(report);
  return (
    <>
      {principal.kind === 'policy' ? null : (
        <PagedList
          title="Policies"
          source={select(({ policies }) => policies)}
          empty={`No policy${qualifier} was found.`}
        >
          {(assignments) => (
            <Diagram
              label={`How ${principal.login_name ?? principal.name} gets each policy`}
              direction="from-root"
              chains={assignments.map((assignment) => [
                { ...toDiagramNode(principal), content: <b>{principal.login_name ?? principal.name}</b> },
                ...listIntermediaries(principal, assignment).map(toDiagramNode),
                {
                  ...toDiagramNode(assignment.policy),
                  ...(assignment.exists ? {} : { content: assignment.policy.name, warning: 'does not exist' }),
                },
              ])}
            />
          )}
        </PagedList>
      )}
      <PagedTable
        title="Groups"
        source={select(({ groups }) => groups)}
        columns={{ Group: ({ group }) => <PrincipalLink {...group} />, Through: renderThrough }}
      />
      <PagedTable
        title="Can become"
        source={select(({ can_become: steps }) => steps)}
        columns={{ How: (step) => <StepDescription {...step} /> }}
      />
      <PagedTable
        title={memberTitles[principal.kind] ?? 'Members'}
        source={select(({ members }) => members)}
        empty={principal.kind in memberTitles ? `Nobody${qualifier} was found.` : undefined}
        columns={{ Principal: (member) => <ObjectChain objects={[member.principal]} />, Through: renderThrough }}
      />
    </>
  );
}

function Activity({ report, select }: LoadedReport<PrincipalReport>): JSX.Element {
  const { principal } = report;
  const qualifier = getQualifier(report);
  // A report is also restricted for the administrator of a child namespace, for whom the credentials are searched.
  const noCredentialsText = canSearchCredentials(useSession().permissions)
    ? `No live credential${qualifier} was found.`
    : 'The credentials were not searched, because that needs sudo on sys/access/principal.';
  const isPolicy = principal.kind === 'policy';
  const ruleColumns: Columns<ReportedRule> = {
    Rule: ({ policy, rule }) => <PathLink namespace={policy.namespace} path={rule} />,
    Capabilities: ({ capabilities, conditions }) => (
      <>
        <span class={capabilities.includes('deny') ? 'gone' : undefined}>{capabilities.join(', ')}</span>
        <p class="muted">{formatConditions(conditions.filter((condition) => condition !== 'login'))}</p>
      </>
    ),
    ...(isPolicy
      ? {}
      : {
          Through: (rule: ReportedRule) => (
            <ObjectChain objects={[...listIntermediaries(principal, rule), rule.policy]} />
          ),
        }),
  };
  return (
    <>
      <PagedTable
        title="Holds"
        source={select(({ holds }) => holds)}
        empty={isPolicy || principal.kind === 'group' ? undefined : noCredentialsText}
        columns={credentialColumns}
      />
      <PagedTable
        title={isPolicy ? 'Who used it' : 'Has done'}
        source={select(({ did }) => did)}
        empty={`No use${qualifier} is recorded in this period.`}
        columns={recordedUseColumns}
      />
      <EvidenceNote {...report} notes={[...report.notes, ...report.indirect_notes]} />
      <PagedTable title={isPolicy ? 'Grants' : 'Can do'} source={select(({ can }) => can)} columns={ruleColumns} />
    </>
  );
}
