import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { fieldsOf, listOf, textOf } from '../api/fields.ts';
import { listAt } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Field } from '../components/forms.tsx';
import { Empty, Reading, Refused } from '../components/notices.tsx';
import { linkTo, type Place } from '../place.ts';
import { PolicyPage } from './policy.tsx';
import { Why } from './why.tsx';

/** Renders `#/access`, `#/access/policy/NAME`, `#/access/why?id=…` and `#/access/method/MOUNT`. */
export function Access({ parts: [kind = '', name = ''], query }: Place): JSX.Element {
  if (kind === 'policy') return <PolicyPage key={name} name={name} />;
  if (kind === 'why') return <Why id={query.get('id') ?? ''} />;
  if (kind === 'method') return <Method key={name} mount={name} />;
  return (
    <>
      <h1>Access</h1>
      <MayI />
      <Policies />
      <Methods />
    </>
  );
}

/** Form that checks the capabilities on a path for the current token or a token accessor. */
function MayI(): JSX.Element {
  const session = useSession();
  const [told, setTold] = useState<{ readonly path: string; readonly capabilities: readonly string[] }>();
  return (
    <section class="panel">
      <h2>Token capabilities</h2>
      <ActionForm
        doIt="Check"
        onSubmit={async (field) => {
          const path = field('path')
            .trim()
            .replace(/^\/?(v1\/)?/, '');
          const accessor = field('accessor').trim();
          const asked = accessor === '' ? 'sys/capabilities-self' : 'sys/capabilities-accessor';
          const body = { paths: [path], ...(accessor === '' ? {} : { accessor }) };
          const { data } = await session.ask(asked, { method: 'POST', body });
          setTold({ path, capabilities: listOf(data['capabilities']) });
        }}
      >
        <div class="side-by-side">
          <Field name="path" label="Path" hint="For example, secret/data/team/app" isMono required />
          <Field name="accessor" label="Accessor of another token" hint="Leave empty to check your own token" isMono />
        </div>
      </ActionForm>
      {told === undefined ? null : <Told {...told} />}
      <p class="words">
        Was a request denied? Use the ID in the error to <a href={linkTo('access', ['why'])}>see why</a>.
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

function Told({
  path,
  capabilities,
}: {
  readonly path: string;
  readonly capabilities: readonly string[];
}): JSX.Element {
  const may = capabilities.filter((one) => one !== 'deny').map((one) => verbs[one] ?? one);
  return (
    <p class={may.length > 0 ? 'verdict yes' : 'verdict no'} role="status">
      <code>{path}</code> {may.length > 0 ? `This token can ${may.join(', ')}.` : 'This token has no access.'}
    </p>
  );
}

function Policies(): JSX.Element {
  const session = useSession();
  const [names] = useRead('policies', (signal) => listAt(session, 'sys/policies/acl', signal));
  return (
    <section>
      <header class="title">
        <h2>Policies</h2>
        <a class="button" href={linkTo('access', ['policy', ''])}>
          New policy
        </a>
      </header>
      {names.kind === 'refused' ? <Refused error={names.error} where="policies" /> : null}
      {names.kind === 'reading' ? <Reading what="policies" /> : null}
      {names.kind === 'read' ? (
        <ul class="rows">
          {names.value.map((name) => (
            <li key={name}>
              <a class="row" href={linkTo('access', ['policy', name])}>
                <span class="name">{name}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : null}
    </section>
  );
}

function Methods(): JSX.Element {
  const session = useSession();
  const [methods] = useRead('methods', async (signal) => (await session.ask('sys/auth', { signal })).data);
  return (
    <section>
      <h2>Auth methods</h2>
      {methods.kind === 'refused' ? <Refused error={methods.error} where="auth methods" /> : null}
      {methods.kind === 'reading' ? <Reading what="auth methods" /> : null}
      {methods.kind === 'read' ? (
        <ul class="rows">
          {Object.entries(methods.value).map(([path, about]) => (
            <li key={path}>
              <a class="row" href={linkTo('access', ['method', path.replace(/\/$/, '')])}>
                <span class="name">{path}</span>
                <span class="about">{textOf(fieldsOf(about)['type'])}</span>
                <span class="about">{textOf(fieldsOf(about)['description'])}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : null}
    </section>
  );
}

/** Subpath that lists the roles or users of each auth method type. */
const roleLists: { readonly [type: string]: string } = {
  approle: 'role',
  kubernetes: 'role',
  jwt: 'role',
  oidc: 'role',
  cert: 'certs',
  userpass: 'users',
  ldap: 'users',
  token: 'roles',
};

function Method({ mount }: { readonly mount: string }): JSX.Element {
  const session = useSession();
  const [roles] = useRead(`roles of ${mount}`, async (signal) => {
    const about = fieldsOf((await session.ask('sys/auth', { signal })).data[`${mount}/`]);
    const list = roleLists[textOf(about['type'])];
    const names = list === undefined ? [] : await listAt(session, `auth/${mount}/${list}`, signal);
    return { type: textOf(about['type']), list, names };
  });
  const [open, setOpen] = useState<string>();
  return (
    <>
      <nav class="trail" aria-label="Breadcrumb">
        <a href={linkTo('access')}>Access</a>
        <span>{mount}</span>
      </nav>
      <h1 class="mono">auth/{mount}/</h1>
      {roles.kind === 'refused' ? <Refused error={roles.error} where="roles" /> : null}
      {roles.kind === 'reading' ? <Reading what="roles" /> : null}
      {roles.kind === 'read' && roles.value.names.length === 0 ? <Empty title="No roles or users" /> : null}
      {roles.kind === 'read' ? (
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
  const [settings] = useRead(path, async (signal) => (await session.ask(path, { signal })).data);
  if (settings.kind === 'refused') return <Refused error={settings.error} where="settings" />;
  if (settings.kind === 'reading') return <Reading what="settings" />;
  const set = Object.entries(settings.value).filter(([, value]) => !isUnset(value));
  return (
    <dl class="settings">
      {set.map(([key, value]) => (
        <div key={key}>
          <dt>{key}</dt>
          <dd class="mono">{Array.isArray(value) ? value.join(', ') : textOf(value)}</dd>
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
