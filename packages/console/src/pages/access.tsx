import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asObject, asStringArray, asString } from '../api/fields.ts';
import { listKeys } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, TextField } from '../components/forms.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { PolicyPage } from './policy.tsx';
import { ExplainDenialPage } from './explain-denial.tsx';

/** Renders `#/access`, `#/access/policy/NAME`, `#/access/why?id=…` and `#/access/method/MOUNT`. */
export function AccessPage({ parts: [kind = '', name = ''], query }: HashRoute): JSX.Element {
  if (kind === 'policy') return <PolicyPage key={name} name={name} />;
  if (kind === 'why') return <ExplainDenialPage id={query.get('id') ?? ''} />;
  if (kind === 'method') return <AuthMethodPage key={name} mount={name} />;
  return (
    <>
      <h1>Access</h1>
      <CapabilityCheck />
      <Policies />
      <AuthMethods />
    </>
  );
}

/** Form that checks the capabilities on a path for the current token or a token accessor. */
function CapabilityCheck(): JSX.Element {
  const session = useSession();
  const [result, setResult] = useState<{ readonly path: string; readonly capabilities: readonly string[] }>();
  return (
    <section class="panel">
      <h2>Token capabilities</h2>
      <ActionForm
        submitLabel="Check"
        onSubmit={async (field) => {
          const path = field('path')
            .trim()
            .replace(/^\/?(v1\/)?/, '');
          const accessor = field('accessor').trim();
          const endpoint = accessor === '' ? 'sys/capabilities-self' : 'sys/capabilities-accessor';
          const body = { paths: [path], ...(accessor === '' ? {} : { accessor }) };
          const { data } = await session.request(endpoint, { method: 'POST', body });
          setResult({ path, capabilities: asStringArray(data['capabilities']) });
        }}
      >
        <div class="side-by-side">
          <TextField name="path" label="Path" hint="For example, secret/data/team/app" isMono required />
          <TextField
            name="accessor"
            label="Accessor of another token"
            hint="Leave empty to check your own token"
            isMono
          />
        </div>
      </ActionForm>
      {result === undefined ? null : <CapabilityResult {...result} />}
      <p class="muted">
        Was a request denied? Use the ID in the error to <a href={buildLink('access', ['why'])}>see why</a>.
      </p>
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
  const [names] = useQuery('policies', (signal) => listKeys(session, 'sys/policies/acl', signal));
  return (
    <section>
      <header class="title">
        <h2>Policies</h2>
        <a class="button" href={buildLink('access', ['policy', ''])}>
          New policy
        </a>
      </header>
      {names.kind === 'failed' ? <ApiErrorNotice error={names.error} resource="policies" /> : null}
      {names.kind === 'loading' ? <LoadingIndicator resource="policies" /> : null}
      {names.kind === 'loaded' ? (
        <ul class="rows">
          {names.value.map((name) => (
            <li key={name}>
              <a class="row" href={buildLink('access', ['policy', name])}>
                <span class="name">{name}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : null}
    </section>
  );
}

function AuthMethods(): JSX.Element {
  const session = useSession();
  const [methods] = useQuery('methods', async (signal) => (await session.request('sys/auth', { signal })).data);
  return (
    <section>
      <h2>Auth methods</h2>
      {methods.kind === 'failed' ? <ApiErrorNotice error={methods.error} resource="auth methods" /> : null}
      {methods.kind === 'loading' ? <LoadingIndicator resource="auth methods" /> : null}
      {methods.kind === 'loaded' ? (
        <ul class="rows">
          {Object.entries(methods.value).map(([path, info]) => (
            <li key={path}>
              <a class="row" href={buildLink('access', ['method', path.replace(/\/$/, '')])}>
                <span class="name">{path}</span>
                <span class="about">{asString(asObject(info)['type'])}</span>
                <span class="about">{asString(asObject(info)['description'])}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : null}
    </section>
  );
}

/** Subpath that lists the roles or users of each auth method type. */
const roleListPaths: { readonly [type: string]: string } = {
  approle: 'role',
  aws: 'role',
  kubernetes: 'role',
  jwt: 'role',
  oidc: 'role',
  cert: 'certs',
  userpass: 'users',
  ldap: 'users',
  token: 'roles',
};

function AuthMethodPage({ mount }: { readonly mount: string }): JSX.Element {
  const session = useSession();
  const [roles] = useQuery(`roles of ${mount}`, async (signal) => {
    const info = asObject((await session.request('sys/auth', { signal })).data[`${mount}/`]);
    const list = roleListPaths[asString(info['type'])];
    const names = list === undefined ? [] : await listKeys(session, `auth/${mount}/${list}`, signal);
    return { type: asString(info['type']), list, names };
  });
  const [open, setOpen] = useState<string>();
  return (
    <>
      <nav class="breadcrumbs" aria-label="Breadcrumb">
        <a href={buildLink('access')}>Access</a>
        <span>{mount}</span>
      </nav>
      <h1 class="mono">auth/{mount}/</h1>
      {roles.kind === 'failed' ? <ApiErrorNotice error={roles.error} resource="roles" /> : null}
      {roles.kind === 'loading' ? <LoadingIndicator resource="roles" /> : null}
      {roles.kind === 'loaded' && roles.value.names.length === 0 ? <EmptyState title="No roles or users" /> : null}
      {roles.kind === 'loaded' ? (
        <ul class="rows">
          {roles.value.names.map((name) => (
            <li key={name} class="row">
              <button
                type="button"
                class="name link"
                aria-expanded={open === name}
                onClick={() => setOpen(open === name ? undefined : name)}
              >
                {name}
              </button>
              {open === name ? (
                <Settings path={`auth/${mount}/${roles.value.list}/${encodeURIComponent(name)}`} />
              ) : null}
            </li>
          ))}
        </ul>
      ) : null}
    </>
  );
}

function Settings({ path }: { readonly path: string }): JSX.Element {
  const session = useSession();
  const [settings] = useQuery(path, async (signal) => (await session.request(path, { signal })).data);
  if (settings.kind === 'failed') return <ApiErrorNotice error={settings.error} resource="settings" />;
  if (settings.kind === 'loading') return <LoadingIndicator resource="settings" />;
  const set = Object.entries(settings.value).filter(([, value]) => !isUnset(value));
  return (
    <dl class="settings">
      {set.map(([key, value]) => (
        <div key={key}>
          <dt>{key}</dt>
          <dd class="mono">{Array.isArray(value) ? value.join(', ') : asString(value)}</dd>
        </div>
      ))}
    </dl>
  );
}

function isUnset(value: unknown): boolean {
  return (
    value === null || value === '' || value === 0 || value === false || (Array.isArray(value) && value.length === 0)
  );
}
