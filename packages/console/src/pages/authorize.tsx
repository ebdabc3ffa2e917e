// The page to which an application sends its users to log in. It redirects only to a URI that the server has verified.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { type AuthorizationRequest, buildResponseUrl } from '../api/authorization.ts';
import { asString } from '../api/fields.ts';
import type { Login } from '../api/login.ts';
import { type ApiError, callApi, hasStatus } from '../api/request.ts';
import type { LoginState } from '../api/use-login.ts';
import { toApiError, useQuery } from '../api/use-query.ts';
import { ClusterLogo } from '../components/cluster-logo.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import { LoginPage } from './login.tsx';

interface AuthorizeProps {
  readonly request: AuthorizationRequest;
  readonly clusterName: string;
  readonly state: LoginState;
  readonly onLogin: (login: Login) => void;
}

interface Client {
  readonly name: string;
  /** True if the server cannot verify who receives the code. A session alone then does not authorize it. */
  readonly needsConsent: boolean;
  /** Sends the browser back to the application with a code or an error. */
  readonly respond: (response: { readonly [name: string]: string }) => void;
}

export function AuthorizePage(props: AuthorizeProps): JSX.Element {
  const { request } = props;
  const { namespace, providerPath, parameters } = request;
  const query = { client_id: parameters['client_id'], redirect_uri: parameters['redirect_uri'] };
  const [verified] = useQuery('verify-redirect', (signal) =>
    callApi(`${providerPath}/verify-redirect`, { namespace, query, signal }),
  );
  // The login form offers the namespace that the URL names.
  useLayoutEffect(() => {
    const url = new URL(location.href);
    url.searchParams.set('namespace', namespace);
    if (namespace !== '') history.replaceState(null, '', url);
  }, [namespace]);

  if (verified.kind === 'failed' && !hasStatus(verified.error, 400, 404))
    return (
      <Page title="This login link could not be checked">
        <ErrorMessage text={describeError(verified.error)} />
        <p>Reload the page to try again.</p>
      </Page>
    );
  if (request.isAmbiguous || verified.kind === 'failed')
    return (
      <Page title="This login link is not valid">
        <ErrorMessage text={verified.kind === 'failed' ? describeError(verified.error) : 'a parameter is repeated'} />
        <p>Give this message to the administrator of the application that sent you here.</p>
      </Page>
    );
  if (verified.kind !== 'loaded') return <p class="connecting">Connecting …</p>;
  const { client_name: name, iss, needs_consent: needsConsent } = verified.value.data;
  const respond: Client['respond'] = (response) =>
    location.replace(buildResponseUrl(request, { ...response, iss: asString(iss) }));
  return <Authentication {...props} client={{ name: asString(name), needsConsent: needsConsent === true, respond }} />;
}

/** Asks for a login, unless the session satisfies the request. */
function Authentication(props: AuthorizeProps & { readonly client: Client }): JSX.Element | null {
  const { request, clusterName, state, onLogin, client } = props;
  const prompts = (request.parameters['prompt'] ?? '').split(' ');
  const [needsLogin, setNeedsLogin] = useState(
    prompts.includes('login') || prompts.includes('select_account') || request.parameters['max_age'] === '0',
  );
  const [needsConsent, setNeedsConsent] = useState(prompts.includes('consent') || client.needsConsent);
  const [loginReason, setLoginReason] = useState('');
  const isSilent = prompts.includes('none');
  const showsLogin = needsLogin || state.kind === 'logged-out';
  useEffect(() => {
    const isUnverified = !needsLogin && state.kind === 'logged-out' && state.isUnverified === true;
    if (isSilent && showsLogin) client.respond({ error: isUnverified ? 'temporarily_unavailable' : 'login_required' });
    else if (isSilent && client.needsConsent && state.kind === 'logged-in')
      client.respond({ error: 'consent_required' });
  }, [isSilent, showsLogin, state.kind]);

  if (showsLogin) {
    const start = (login: Login): void => {
      onLogin(login);
      setNeedsLogin(false);
      // The login form has named the application.
      setNeedsConsent(prompts.includes('consent'));
    };
    const reason = `Log in to continue to ${client.name}. ${state.kind === 'logged-out' ? state.reason : loginReason}`;
    return isSilent ? null : <LoginPage clusterName={clusterName} logoutReason={reason} onLogin={start} />;
  }
  if (state.kind !== 'logged-in' || (isSilent && client.needsConsent)) return <p class="connecting">Connecting …</p>;
  const logIn = (reason: string): void => {
    setLoginReason(reason);
    setNeedsLogin(true);
  };
  if (!needsConsent || isSilent) return <Authorization {...{ request, client, isSilent, logIn }} login={state.login} />;
  return (
    <Page title={`Continue to ${client.name}?`}>
      <p>
        The application will learn who you are, and asks for <code>{request.parameters['scope']}</code>. It gets no
        access to your secrets.
      </p>
      <button type="button" onClick={() => setNeedsConsent(false)}>
        Continue
      </button>
      <ReturnButton client={client} error="access_denied" />
    </Page>
  );
}

interface AuthorizationProps {
  readonly request: AuthorizationRequest;
  readonly client: Client;
  readonly isSilent: boolean;
  readonly login: Login;
  /** Shows the login form, with `reason`. */
  readonly logIn: (reason: string) => void;
}

/** Requests one code for the login. A refusal stays on this page if another account may succeed. */
function Authorization({ request, client, isSilent, login, logIn }: AuthorizationProps): JSX.Element {
  const [failure, setFailure] = useState<ApiError>();
  const handleFailure = (error: ApiError): void => {
    const code = asString(error.body['error']);
    if (code === 'max_age_violation')
      return logIn('It requires a more recent login. A pasted token counts from the login that issued it.');
    if (code === 'mfa_required')
      return logIn('A second factor is required. A pasted token must come from a login that had one.');
    if (isTemporary(error)) return isSilent ? client.respond({ error: 'temporarily_unavailable' }) : setFailure(error);
    const isDenied = code === 'access_denied' || code === 'login_required' || error.status === 403;
    // The server adds `iss` only after it has verified the redirect URI.
    if (isDenied ? !isSilent : error.body['iss'] === undefined) return setFailure(error);
    client.respond({ error: code || 'access_denied', error_description: asString(error.body['error_description']) });
  };
  const authorize = (): void => {
    const { namespace, providerPath, parameters: body } = request;
    setFailure(undefined);
    callApi(`${providerPath}/authorize`, {
      ...login.credentials,
      method: 'POST',
      precondition: { exempt: 'login' },
      namespace,
      body,
    }).then(
      ({ data }) => client.respond({ code: asString(data['code']) }),
      (error: unknown) => handleFailure(toApiError(error)),
    );
  };
  useEffect(authorize, []);

  if (failure === undefined) return <p class="connecting">Continuing to {client.name} …</p>;
  if (isTemporary(failure))
    return (
      <Page title={`The login to ${client.name} could not be completed`}>
        <ErrorMessage text={describeError(failure)} />
        <button type="button" onClick={authorize}>
          Try again
        </button>
        <ReturnButton client={client} error="temporarily_unavailable" />
      </Page>
    );
  return (
    <Page title={`You cannot log in to ${client.name}`}>
      <ErrorMessage text={describeError(failure)} />
      <button type="button" onClick={() => logIn('')}>
        Use another account
      </button>
      <ReturnButton client={client} error="access_denied" />
    </Page>
  );
}

/** Reports whether a request got no response, has an unknown outcome (409), or met an overload or outage. */
function isTemporary(error: ApiError): boolean {
  return error.status >= 500 || hasStatus(error, 0, 409, 429, 472);
}

/** `error` is a code of RFC 6749, section 4.1.2.1. */
function ReturnButton({ client, error }: { readonly client: Client; readonly error: string }): JSX.Element {
  return (
    <button type="button" class="quiet" onClick={() => client.respond({ error })}>
      Return to {client.name}
    </button>
  );
}

function Page({ title, children }: { readonly title: string; readonly children: ComponentChildren }): JSX.Element {
  return (
    <main class="auth-page">
      <ClusterLogo members={[]} />
      <h1>{title}</h1>
      {children}
    </main>
  );
}

function describeError(error: ApiError): string {
  return asString(error.body['error_description']) || error.message;
}
