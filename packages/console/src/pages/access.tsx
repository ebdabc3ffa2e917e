import type { JSX } from 'preact';
import { asStringArray } from '../api/fields.ts';
import { listEntries } from '../forms/resources.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { TextField } from '../components/forms.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { EnableMountPage, MountList } from './mounts/mount-list.tsx';
import { MountPage } from './mounts/mount.tsx';
import { PolicyPage } from './policy.tsx';
import { ExplainDenialPage } from './explain-denial.tsx';
import { accessChecks } from './home/access-checks.ts';
import { AccessLookup } from './inventory/lookup.tsx';
import { PathPage } from './inventory/path.tsx';
import { PrincipalPage } from './inventory/principal.tsx';
import { RotationsPage } from './inventory/rotations.tsx';
import { TightenPage } from './inventory/tighten.tsx';
import { UnusedPage } from './inventory/unused.tsx';
import { ContainPage } from './containment/contain.tsx';
import { ContainmentsPage } from './containment/containments.tsx';
import { ContainmentPage } from './containment/status.tsx';
import { QuestionForm } from '../components/question-form.tsx';
import { LockedUsersPage } from './locked-users.tsx';
import { resolveApiPath } from '../api/resolve-api-path.ts';
import { QueryResult } from '../components/query-result.tsx';
import { LinkList } from '../components/navigation.tsx';

/** Renders `#/access` and the pages below it, such as `#/access/policy/NAME` and `#/access/method/MOUNT/…`. */
export function AccessPage({ parts: [kind = '', name = '', ...rest], query }: HashRoute): JSX.Element {
  if (kind === 'policy') return <PolicyPage key={name} name={name} />;
  if (kind === 'tighten') return <TightenPage key={name} name={name} since={query.get('since') ?? ''} />;
  if (kind === 'path') return <PathPage key={name} path={name} />;
  if (kind === 'principal') return <PrincipalPage key={name} name={name} />;
  if (kind === 'unused') return <UnusedPage since={query.get('since') ?? undefined} />;
  if (kind === 'locked') return <LockedUsersPage />;
  if (kind === 'rotations') return <RotationsPage />;
  if (kind === 'contain') return <ContainPage key={name} principal={name} />;
  if (kind === 'containments') return <ContainmentsPage />;
  if (kind === 'containment') return <ContainmentPage key={name} id={name} />;
  if (kind === 'why') return <ExplainDenialPage key={query.get('id')} id={query.get('id') ?? ''} />;
  if (kind === 'method') return <MountPage key={name} path={`auth/${name}`} parts={rest} />;
  if (kind === 'enable') return <EnableMountPage mountClass="auth" />;
  return (
    <>
      <header class="title">
        <h1>Access</h1>
        <ReportLinks />
      </header>
      <AccessLookup />
      <CapabilityCheck />
      <AuthMethods />
      <IfAllowed path="sys/policies/" to="list">
        <Policies />
      </IfAllowed>
    </>
  );
}

function ReportLinks(): JSX.Element {
  const { permissions, mounts } = useSession();
  const allowed = accessChecks.filter(({ isAllowed }) => isAllowed(permissions, mounts));
  return (
    <p class="notes">
      {allowed.map(({ title, href }) => (
        <a key={href} href={href}>
          {title}
        </a>
      ))}
      <IfAllowed path="sys/locked-users" to="read">
        <a href={buildLink('access', ['locked'])}>Locked users</a>
      </IfAllowed>
    </p>
  );
}

/** Form that checks the capabilities on a path for the current token or a token accessor. */
function CapabilityCheck(): JSX.Element {
  const session = useSession();
  return (
    <section class="panel">
      <h2>Token capabilities</h2>
      <QuestionForm
        submitLabel="Check"
        onAsk={async (field) => {
          const path = await resolveApiPath(session, field('path'));
          const accessor = field('accessor').trim();
          const endpoint = accessor === '' ? 'sys/capabilities-self' : 'sys/capabilities-accessor';
          const body = { paths: [path], ...(accessor === '' ? {} : { accessor }) };
          const { data } = await session.request(endpoint, { method: 'POST', precondition: { exempt: 'query' }, body });
          return <CapabilityResult path={path} capabilities={asStringArray(data['capabilities'])} />;
        }}
      >
        <div class="side-by-side">
          <TextField name="path" label="Path" hint="For example, secret/team/app or sys/mounts" isMono required />
          <TextField
            name="accessor"
            label="Accessor of another token"
            hint="Leave empty to check your own token"
            isMono
          />
        </div>
      </QuestionForm>
      <IfAllowed path="sys/policies/explain">
        <p class="muted">
          Was a request denied? Use the ID in the error to <a href={buildLink('access', ['why'])}>see why</a>.
        </p>
      </IfAllowed>
    </section>
  );
}

const verbs: { readonly [capability: string]: string } = {
  create: 'create',
  read: 'read',
  update: 'change',
  patch: 'patch',
  delete: 'delete',
  list: 'list',
  scan: 'list recursively',
  sudo: 'use sudo',
  subscribe: 'subscribe',
  root: 'do everything',
};

function CapabilityResult({
  path,
  capabilities,
}: {
  readonly path: string;
  readonly capabilities: readonly string[];
}): JSX.Element {
  const allowed = capabilities.filter((item) => item !== 'deny').map((item) => verbs[item] ?? item);
  return (
    <p class={allowed.length > 0 ? 'verdict yes' : 'verdict no'} role="status">
      <code>{path}</code> {allowed.length > 0 ? `This token can ${allowed.join(', ')}.` : 'This token has no access.'}
    </p>
  );
}

function Policies(): JSX.Element {
  const session = useSession();
  const [names] = useQuery('policies', (signal) => listEntries(session.request, 'sys/policies/acl', signal));
  return (
    <section>
      <header class="title">
        <h2>Policies</h2>
        <IfAllowed path="sys/policies/acl/">
          <a class="button" href={buildLink('access', ['policy', ''])}>
            New policy
          </a>
        </IfAllowed>
      </header>
      <QueryResult query={names} resource="policies">
        {(found) => (
          <LinkList rows={found.map(({ key }) => ({ name: key, href: buildLink('access', ['policy', key]) }))} />
        )}
      </QueryResult>
    </section>
  );
}

function AuthMethods(): JSX.Element {
  return (
    <section>
      <header class="title">
        <h2>Auth methods</h2>
        <IfAllowed path="sys/auth/">
          <a class="button" href={buildLink('access', ['enable'])}>
            Enable a method
          </a>
        </IfAllowed>
      </header>
      <MountList mountClass="auth" />
      <IfAllowed path="sys/auth/">
        <p class="muted">
          Guided setup: <a href={buildLink('setup', ['kubernetes'])}>Kubernetes login</a>.
        </p>
      </IfAllowed>
    </section>
  );
}
