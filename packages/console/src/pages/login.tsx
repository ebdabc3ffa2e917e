import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ask } from '../api/ask.ts';
import { type Fields, fieldsOf, textOf } from '../api/fields.ts';
import { loginAtProvider } from '../api/oidc.ts';
import { lookUpSelf } from '../api/session.ts';
import { refusalOf } from '../api/use-read.ts';
import { Field } from '../components/forms.tsx';
import { ClusterMark } from '../components/cluster-mark.tsx';
import { Trouble } from '../components/notices.tsx';

type Way = 'token' | 'userpass' | 'oidc';
const ways: readonly (readonly [Way, string])[] = [
  ['token', 'Token'],
  ['userpass', 'User name'],
  ['oidc', 'OIDC'],
];

interface LoginProps {
  readonly clusterName: string;
  /** Reason that the previous session ended, or an empty string. */
  readonly farewell: string;
  readonly onLogin: (held: { readonly token: string; readonly self: Fields }) => void;
}

export function Login({ clusterName, farewell, onLogin }: LoginProps): JSX.Element {
  const [way, setWay] = useState<Way>('token');
  const [trouble, setTrouble] = useState('');
  const [isBusy, setBusy] = useState(false);
  const mounts = useOpenMounts();

  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = new FormData(event.target);
    setBusy(true);
    setTrouble('');
    try {
      const token = await tokenFor(way, (name) => {
        const value = textOf(form.get(name));
        return name === 'password' ? value : value.trim();
      });
      const self = await lookUpSelf(token);
      if (self === undefined)
        throw new Error('This token has expired, was revoked, or belongs to another cluster.');
      onLogin({ token, self });
    } catch (error) {
      setTrouble(refusalOf(error).message);
      setBusy(false);
    }
  };

  const choose = (to: Way): void => {
    setWay(to);
    setTrouble('');
  };

  return (
    <main class="gate">
      <ClusterMark steps={[]} />
      <h1>Log in to {clusterName === '' ? 'Lockstep' : clusterName}</h1>
      {farewell === '' ? null : <p role="status">{farewell}</p>}
      <Ways way={way} onChoose={choose} />
      <form onSubmit={(event) => void submit(event)} autocomplete="off">
        <WayFields way={way} mounts={mounts} />
        <Trouble text={trouble} />
        <button type="submit" disabled={isBusy}>
          {isBusy ? 'Logging in …' : 'Log in'}
        </button>
      </form>
    </main>
  );
}

function Ways({ way, onChoose }: { readonly way: Way; readonly onChoose: (to: Way) => void }): JSX.Element {
  /** Moves between tabs with the arrow keys, following the ARIA tabs pattern. */
  const step = (event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void => {
    const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    const next = by === undefined ? -1 : (ways.findIndex(([id]) => id === way) + by + ways.length) % ways.length;
    const to = ways[next]?.[0];
    if (to === undefined) return;
    onChoose(to);
    event.currentTarget.querySelectorAll('button')[next]?.focus();
  };
  return (
    <div class="choice" role="tablist" aria-label="Login method" onKeyDown={step}>
      {ways.map(([id, name]) => (
        <button
          key={id}
          type="button"
          role="tab"
          aria-selected={id === way}
          tabIndex={id === way ? 0 : -1}
          onClick={() => onChoose(id)}
        >
          {name}
        </button>
      ))}
    </div>
  );
}

function WayFields({ way, mounts }: { readonly way: Way; readonly mounts: Fields }): JSX.Element {
  if (way === 'token') return <Field key="token" name="token" label="Token" type="password" autoFocus required />;
  const known = Object.entries(mounts).find(([, mount]) => textOf(fieldsOf(mount)['type']) === way)?.[0];
  const mount = (
    <Field
      key={`${way} mount`}
      name="mount"
      label="Mount path"
      value={known?.replace(/\/$/, '') ?? way}
      isMono
      required
    />
  );
  if (way === 'oidc')
    return (
      <>
        <Field key="role" name="role" label="Role" hint="Leave empty to use the default role" autoFocus />
        {mount}
      </>
    );
  return (
    <>
      <Field key="username" name="username" label="User name" autoFocus required />
      <Field key="password" name="password" label="Password" type="password" required />
      {mount}
    </>
  );
}

async function tokenFor(way: Way, field: (name: string) => string): Promise<string> {
  if (way === 'token') return field('token');
  const auth = way === 'oidc' ? await loginAtProvider(field('mount'), field('role')) : await loginByPassword(field);
  const token = textOf(auth['client_token']);
  if (token === '') throw new Error('the login response contains no token');
  return token;
}

async function loginByPassword(field: (name: string) => string): Promise<Fields> {
  const path = `auth/${field('mount')}/login/${encodeURIComponent(field('username'))}`;
  return (await ask(path, { method: 'POST', body: { password: field('password') } })).auth ?? {};
}

/** Fetches the auth mounts that `listing_visibility` exposes to unauthenticated users. */
function useOpenMounts(): Fields {
  const [mounts, setMounts] = useState<Fields>({});
  useEffect(() => {
    ask('sys/internal/ui/mounts').then(
      ({ data }) => setMounts(fieldsOf(data['auth'])),
      // Ignore the failure: the user can still enter the mount path.
      () => undefined,
    );
  }, []);
  return mounts;
}
