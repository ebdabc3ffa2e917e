import { isJsonObject } from '@lockstep/contract/json';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { callApi, type RequestOptions } from '../api/request.ts';
import { type JsonObject, asString } from '../api/fields.ts';
import { isWithinNamespace, normalizeNamespace } from '../api/namespace-path.ts';
import { loginWithOidc, type OidcAttempt } from '../api/oidc.ts';
import { completeLogin, CookieLostError, type Login, type LoginResponse, loginWithToken } from '../api/login.ts';
import { toApiError } from '../api/use-query.ts';
import { TextField } from '../components/forms.tsx';
import { ClusterLogo } from '../components/cluster-logo.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import { getSelectedNamespace, selectNamespace, useSelectedNamespace } from '../router.ts';
import { LoginCodeForm } from './login-code.tsx';
import {
  type LoginMethod,
  MethodFields,
  MethodTabs,
  tokenMethod,
  unlistedMethods,
  useListedMethods,
} from './login-methods.tsx';

interface LoginProps {
  readonly clusterName: string;
  /** Reason that the previous session ended, or an empty string. */
  readonly logoutReason: string;
  readonly onLogin: (login: Login) => void;
}

export function LoginPage({ clusterName, logoutReason, onLogin }: LoginProps): JSX.Element {
  // Start in the root namespace whatever the URL says. A link must not choose who receives the credentials.
  const [namespaceText, setNamespaceText] = useState('');
  const namespace = normalizeNamespace(namespaceText);
  const { options, handleAuth, codeForm } = useLoginSteps(namespace, onLogin);
  return (
    <main class="auth-page">
      <ClusterLogo members={[]} />
      <h1>Log in to {clusterName === '' ? 'Lockstep' : clusterName}</h1>
      {logoutReason === '' ? null : <p role="status">{logoutReason}</p>}
      {codeForm ?? (
        <CredentialsForm options={options} onAuth={handleAuth}>
          <NamespaceField text={namespaceText} onChange={setNamespaceText} />
        </CredentialsForm>
      )}
    </main>
  );
}

interface LoginSteps {
  /** The options of the login request. */
  readonly options: RequestOptions;
  readonly handleAuth: (response: LoginResponse) => Promise<void>;
  /** Present while the login needs a one-time code. */
  readonly codeForm: JSX.Element | undefined;
}

/** Completes a login after its first request. */
export function useLoginSteps(namespace: string, onLogin: (login: Login) => void): LoginSteps {
  const [mfaRequirement, setMfaRequirement] = useState<JsonObject>();
  const [acceptsCookie, setAcceptsCookie] = useState(navigator.cookieEnabled);
  const options: RequestOptions = { namespace, consoleMode: acceptsCookie ? 'login' : undefined };

  const handleAuth = async (response: LoginResponse): Promise<void> => {
    const requirement = response.auth?.['mfa_requirement'];
    if (isJsonObject(requirement)) return setMfaRequirement(requirement);
    const login = await completeLogin(response).catch((error: unknown) => {
      if (error instanceof CookieLostError) setAcceptsCookie(false);
      throw error;
    });
    // Keep the namespace of a link if the user logs in above it, as with a company-wide login.
    if (!isWithinNamespace(getSelectedNamespace(), namespace)) selectNamespace(namespace, location.hash);
    onLogin(login);
  };
  const validate = async (body: JsonObject): Promise<void> =>
    await handleAuth(
      await callApi('sys/mfa/validate', { ...options, method: 'POST', precondition: { exempt: 'login' }, body }),
    );

  const codeForm = mfaRequirement && (
    <LoginCodeForm requirement={mfaRequirement} onSubmit={validate} onCancel={() => setMfaRequirement(undefined)} />
  );
  return { options, handleAuth, codeForm };
}

/** The namespace to log in to. The namespace of the page's URL is only offered. */
function NamespaceField({
  text,
  onChange,
}: {
  readonly text: string;
  readonly onChange: (text: string) => void;
}): JSX.Element {
  const linked = useSelectedNamespace();
  // Counts the clicks, so that each one replaces the typed text and moves the focus to it.
  const [fillCount, setFillCount] = useState(0);
  const fill = (): void => {
    onChange(linked);
    setFillCount(fillCount + 1);
  };
  return (
    <>
      <TextField
        key={fillCount}
        name="namespace"
        label="Namespace"
        value={text}
        hint="Leave empty for the root namespace"
        isMono
        autoFocus={fillCount > 0}
        onInput={onChange}
      />
      {linked === '' || linked === normalizeNamespace(text) ? null : (
        <div class="notice">
          <p>
            This link opens the namespace <code>{linked}</code>. Log in there only if your account belongs to it: its
            administrators can see your password.
          </p>
          <button type="button" class="quiet" onClick={fill}>
            Use this namespace
          </button>
        </div>
      )}
    </>
  );
}

interface CredentialsFormProps {
  /** The options of the login request. */
  readonly options: RequestOptions;
  readonly onAuth: (response: LoginResponse) => Promise<void>;
  /** Fields that every method has. */
  readonly children: ComponentChildren;
}

/** The first step of a login. */
function CredentialsForm({ options, onAuth, children }: CredentialsFormProps): JSX.Element {
  const { namespace = '' } = options;
  const listed = useListedMethods(namespace);
  const [chosen, setChosen] = useState<LoginMethod>();
  const [showsUnlisted, setShowsUnlisted] = useState(false);
  // A generic method replaces the listed one with the same label, and adds a field for the mount's path.
  const byLabel = new Map(
    [...listed, tokenMethod, ...(showsUnlisted ? unlistedMethods : [])].map((one) => [one.label, one]),
  );
  const offered = [...byLabel.values()];
  const method = chosen === undefined ? (offered[0] ?? tokenMethod) : (byLabel.get(chosen.label) ?? chosen);
  const [errorMessage, setErrorMessage] = useState('');
  const [isBusy, setBusy] = useState(false);
  // An OIDC login whose popup appears closed must not complete after another login has started.
  const latestAttempt = useRef<AbortController>(undefined);
  useLayoutEffect(() => () => latestAttempt.current?.abort(), []);

  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = new FormData(event.target);
    setBusy(true);
    setErrorMessage('');
    latestAttempt.current?.abort();
    latestAttempt.current = new AbortController();
    const { signal } = latestAttempt.current;
    try {
      await onAuth(await authenticate(method, options, form, { signal, onPopupClosed: () => setBusy(false) }));
    } catch (error) {
      if (signal.aborted) return;
      setErrorMessage(toApiError(error).message);
      setBusy(false);
    }
  };

  const choose = (to: LoginMethod): void => {
    setChosen(to);
    setErrorMessage('');
  };

  return (
    <>
      <MethodTabs
        methods={byLabel.has(method.label) ? offered : [...offered, method]}
        selected={method}
        onChoose={choose}
      />
      <form onSubmit={(event) => void submit(event)} autocomplete="off">
        {/* Input selects the method, so that a list that arrives later does not replace the fields. */}
        <div class="method" onInput={() => setChosen(method)}>
          <MethodFields key={method.label} method={method} />
        </div>
        {children}
        <ErrorMessage text={errorMessage} />
        <button type="submit" disabled={isBusy}>
          {isBusy ? 'Logging in …' : 'Log in'}
        </button>
      </form>
      {showsUnlisted ? null : (
        <button type="button" class="quiet" onClick={() => setShowsUnlisted(true)}>
          Other methods
        </button>
      )}
    </>
  );
}

async function authenticate(
  { kind }: LoginMethod,
  options: RequestOptions,
  form: FormData,
  attempt: OidcAttempt,
): Promise<LoginResponse> {
  const field = (name: string): string => asString(form.get(name)).trim();
  const send = async (path: string, body: JsonObject): Promise<LoginResponse> => {
    const response = await callApi(`auth/${field('mount')}/${path}`, {
      ...options,
      method: 'POST',
      precondition: { exempt: 'login' },
      body,
    });
    if (response.auth === undefined) throw new Error('The response has no token. Check the login path.');
    return response;
  };
  switch (kind) {
    case 'token':
      return await loginWithToken(field('token'), options.consoleMode);
    case 'oidc':
      return await loginWithOidc(options, field('mount'), field('role'), attempt);
    case 'password':
      return await send(`login/${encodeURIComponent(field('username'))}`, { password: asString(form.get('password')) });
    case 'github':
      return await send('login', { token: field('token') });
    case 'plugin': {
      const values = form.getAll('value');
      const fields = form.getAll('field').map((name, at) => [asString(name).trim(), asString(values[at])] as const);
      const path = field('path').split('/').map(encodeURIComponent).join('/');
      return await send(path, Object.fromEntries(fields.filter(([name, value]) => name !== '' && value !== '')));
    }
    default:
      return kind satisfies never;
  }
}
