import { Fragment, type JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asObject, asString } from '../api/fields.ts';
import { callApi } from '../api/request.ts';
import { useQuery } from '../api/use-query.ts';
import { TextField } from '../components/forms.tsx';

export interface LoginMethod {
  readonly kind: 'token' | 'password' | 'oidc' | 'github' | 'plugin';
  readonly label: string;
  /** Path of a listed auth method, without `auth/`. If it is absent, the user enters the path. */
  readonly mount?: string;
  readonly description?: string;
}

export const tokenMethod: LoginMethod = { kind: 'token', label: 'Token' };
export const unlistedMethods: readonly LoginMethod[] = [
  { kind: 'password', label: 'User name' },
  { kind: 'oidc', label: 'OIDC' },
  { kind: 'github', label: 'GitHub' },
  { kind: 'plugin', label: 'Plugin' },
];
/** In the order in which the page offers them. A `jwt` mount usually serves CI jobs, so it comes late. */
const kindsByType = new Map<unknown, keyof typeof defaultMounts>([
  ['oidc', 'oidc'],
  ['ldap', 'password'],
  ['userpass', 'password'],
  ['github', 'github'],
  ['jwt', 'oidc'],
]);
/** The built-in methods that a person cannot use in a browser. Any other unknown type is a plugin. */
const machineTypes = new Set<unknown>(['approle', 'aws', 'cert', 'kubernetes', 'spiffe', 'token', 'ns_token']);
const defaultMounts = { password: 'userpass', oidc: 'oidc', github: 'github', plugin: '' };
/** Time for which typing in the namespace field must pause before its methods are requested. */
const typingPauseMs = 400;

/** Lists the auth methods that `listing_visibility` exposes and that a browser can use, the usual one first. */
export function useListedMethods(namespace: string): readonly LoginMethod[] {
  const [listing] = useQuery(namespace, async (signal) => {
    if (namespace !== '') await new Promise((resolve) => setTimeout(resolve, typingPauseMs));
    return (await callApi('sys/internal/ui/mounts', { namespace, signal })).data;
  });
  // Ignore a failure: the user can still enter the mount path.
  const mounts = listing.kind === 'loaded' ? asObject(listing.value['auth']) : {};
  const rank = (info: unknown): number => [...kindsByType.keys()].reverse().indexOf(asObject(info)['type']);
  const sorted = Object.entries(mounts).sort(([, a], [, b]) => rank(b) - rank(a));
  return sorted.flatMap(([path, info]) => {
    const { type, description } = asObject(info);
    if (machineTypes.has(type)) return [];
    const kind = kindsByType.get(type) ?? 'plugin';
    const mount = path.slice(0, -1);
    const generic = unlistedMethods.find((method) => method.kind === kind && mount === defaultMounts[kind]);
    return { kind, label: generic?.label ?? path, mount, description: asString(description) };
  });
}

interface MethodTabsProps {
  readonly methods: readonly LoginMethod[];
  readonly selected: LoginMethod;
  readonly onChoose: (method: LoginMethod) => void;
}

export function MethodTabs({ methods, selected, onChoose }: MethodTabsProps): JSX.Element {
  const selectedAt = methods.findIndex(({ label }) => label === selected.label);
  /** Moves between tabs with the arrow keys, following the ARIA tabs pattern. */
  const onKeyDown = (event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void => {
    const direction = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    const next = direction === undefined ? -1 : (selectedAt + direction + methods.length) % methods.length;
    const to = methods[next];
    if (to === undefined) return;
    onChoose(to);
    event.currentTarget.querySelectorAll('button')[next]?.focus();
  };
  return (
    <div class="choice" role="tablist" aria-label="Login method" onKeyDown={onKeyDown}>
      {methods.map((method, at) => (
        <button
          key={method.label}
          type="button"
          role="tab"
          aria-selected={at === selectedAt}
          tabIndex={at === selectedAt ? 0 : -1}
          onClick={() => onChoose(method)}
        >
          {method.label}
        </button>
      ))}
    </div>
  );
}

export function MethodFields({
  method: { kind, mount, description = '' },
}: {
  readonly method: LoginMethod;
}): JSX.Element {
  // The methods can change while the user types a namespace, and the arrow keys must be able to pass a tab.
  const autoFocus = document.activeElement?.matches('[name=namespace], [role=tab]:focus-visible') !== true;
  if (kind === 'token') return <TextField name="token" label="Token" type="password" autoFocus={autoFocus} required />;
  return (
    <>
      {description === '' ? null : <p class="muted">{description}</p>}
      <CredentialFields kind={kind} autoFocus={autoFocus} />
      {mount === undefined ? (
        <TextField name="mount" label="Mount path" value={defaultMounts[kind]} isMono required />
      ) : (
        <input type="hidden" name="mount" value={mount} />
      )}
    </>
  );
}

function CredentialFields({
  kind,
  autoFocus,
}: {
  readonly kind: Exclude<LoginMethod['kind'], 'token'>;
  readonly autoFocus: boolean;
}): JSX.Element {
  switch (kind) {
    case 'oidc':
      return <TextField name="role" label="Role" hint="Leave empty to use the default role" autoFocus={autoFocus} />;
    case 'password':
      return (
        <>
          <TextField name="username" label="User name" autoFocus={autoFocus} required />
          <TextField name="password" label="Password" type="password" required />
        </>
      );
    case 'github':
      return <TextField name="token" label="GitHub token" type="password" autoFocus={autoFocus} required />;
    case 'plugin':
      return <PluginFields autoFocus={autoFocus} />;
    default:
      return kind satisfies never;
  }
}

/** The server describes a plugin's paths only after a login, so the user names the path and the fields. */
function PluginFields({ autoFocus }: { readonly autoFocus: boolean }): JSX.Element {
  const [count, setCount] = useState(1);
  return (
    <>
      <TextField
        name="path"
        label="Login path"
        value="login"
        hint="Below the mount, such as login or login/NAME"
        isMono
        autoFocus={autoFocus}
        required
      />
      {Array.from({ length: count }, (_, at) => (
        <Fragment key={at}>
          <TextField name="field" label={`Name of field ${at + 1}`} value={at === 0 ? 'password' : ''} isMono />
          <TextField name="value" label={`Value of field ${at + 1}`} type="password" />
        </Fragment>
      ))}
      <button type="button" class="quiet" onClick={() => setCount(count + 1)}>
        Add a field
      </button>
    </>
  );
}
