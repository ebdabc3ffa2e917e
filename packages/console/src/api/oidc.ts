import { callApi, nodeUrl, type RequestOptions } from './request.ts';
import { asString } from './fields.ts';
import type { LoginResponse } from './login.ts';

const channelName = 'lockstep-login';
const waitMs = 5 * 60_000;
const closedPollIntervalMs = 500;

export interface OidcAttempt {
  /** Cancels the attempt. */
  readonly signal: AbortSignal;
  /**
   * Called once if the popup appears to be closed. The attempt continues, because a popup also appears closed while it
   * shows a page with a `Cross-Origin-Opener-Policy`.
   */
  readonly onPopupClosed: () => void;
}

/** Runs the OIDC login in a popup. Only the calling window receives the token. */
export async function loginWithOidc(
  { namespace = '', consoleMode }: RequestOptions,
  mount: string,
  role: string,
  attempt: OidcAttempt,
): Promise<LoginResponse> {
  // Open the window before the first await, or the popup blocker rejects it.
  const popup = open('about:blank', 'lockstep-login', 'popup,width=520,height=680');
  if (popup === null) throw new Error('the login window was blocked; allow pop-ups for this page');
  try {
    const { signal } = attempt;
    // `randomUUID` exists only on HTTPS and loopback.
    const nonce = crypto.getRandomValues(new Uint32Array(4)).join('-');
    const redirect = buildRedirectUri(nodeUrl, namespace, mount);
    const authUrlResponse = await callApi(`auth/${mount}/oidc/auth_url`, {
      method: 'POST',
      precondition: { exempt: 'login' },
      namespace,
      body: { role, redirect_uri: redirect, client_nonce: nonce },
      signal,
    });
    const address = asString(authUrlResponse.data['auth_url']);
    if (address === '') throw new Error(`${redirect} is not allowed by the role, or the role is unknown`);
    if (!/^https?:/i.test(address)) throw new Error("the provider's authorization URL must use HTTP or HTTPS");
    const callback = waitForCallback(popup, redirect, new URL(address).searchParams.get('state') ?? '', attempt);
    // Prevent the provider's page from navigating this window.
    popup.opener = null;
    popup.location.href = address;
    const { state, code } = await callback;
    const query = { state, code, client_nonce: nonce };
    return await callApi(`auth/${mount}/oidc/callback`, { query, namespace, consoleMode, signal });
  } finally {
    popup.close();
  }
}

/** Returns the redirect URI of an auth method. Its `namespace` parameter is Vault's with `namespace_in_state=false`. */
export function buildRedirectUri(origin: string, namespace: string, mount: string): string {
  return `${origin}/ui/vault/auth/${mount}/oidc/callback${namespace === '' ? '' : `?namespace=${namespace}`}`;
}

/**
 * Reports whether a callback arrived at `redirectUri`. Otherwise a tenant's provider could send the user to the
 * provider of another auth method, and receive its authorization code (mix-up attack, RFC 9700, section 4.4).
 */
export function isCallbackAt(callback: URL, redirectUri: string): boolean {
  const expected = new URL(redirectUri);
  const [actualNamespace, expectedNamespace] = [callback, expected].map((url) => url.searchParams.get('namespace'));
  return callback.pathname === expected.pathname && actualNamespace === expectedNamespace;
}

/** Waits for the OIDC callback that matches `state`. Ignores callbacks from concurrent logins or forged links. */
function waitForCallback(
  popup: Window,
  redirectUri: string,
  state: string,
  { signal, onPopupClosed }: OidcAttempt,
): Promise<{ readonly state: string; readonly code: string }> {
  const channel = new BroadcastChannel(channelName);
  const cleanup = new AbortController();
  return new Promise<{ readonly state: string; readonly code: string }>((resolve, reject) => {
    channel.addEventListener('message', ({ data }) => {
      const callback = new URL(asString(data), location.origin);
      const query = callback.searchParams;
      if (query.get('state') !== state) return;
      if (!isCallbackAt(callback, redirectUri)) return reject(new Error('the response belongs to another auth method'));
      const errorCode = query.get('error');
      if (errorCode !== null)
        reject(new Error(`the provider rejected the login: ${query.get('error_description') ?? errorCode}`));
      else resolve({ state, code: query.get('code') ?? '' });
    });
    const timeout = setTimeout(() => reject(new Error('login timed out after five minutes')), waitMs);
    signal.addEventListener('abort', () => reject(new Error('the login was cancelled')), { signal: cleanup.signal });
    const watch = setInterval(() => {
      if (!popup.closed) return;
      clearInterval(watch);
      onPopupClosed();
    }, closedPollIntervalMs);
    cleanup.signal.addEventListener('abort', () => {
      clearTimeout(timeout);
      clearInterval(watch);
    });
  }).finally(() => {
    cleanup.abort();
    channel.close();
  });
}

/** On the OIDC callback page, forwards the URL to the login window and returns true. Otherwise returns false. */
export function handleOidcCallback(): boolean {
  if (!location.pathname.endsWith('/oidc/callback')) return false;
  const channel = new BroadcastChannel(channelName);
  channel.postMessage(location.href);
  channel.close();
  history.replaceState(null, '', `${nodeUrl}/ui/`);
  document.body.textContent = 'You can close this window and return to the login page.';
  close();
  return true;
}
