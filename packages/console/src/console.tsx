import type { JSX } from 'preact';
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type ApiResponse, callApi, ApiError } from './api/request.ts';
import { type JsonObject, asNumber, asString } from './api/fields.ts';
import { isWithinNamespace, normalizeNamespace } from './api/namespace-path.ts';
import { lookUpOwnToken, type Session, SessionContext } from './api/session.ts';
import { useQuery } from './api/use-query.ts';
import { Layout } from './layout.tsx';
import { LoginPage } from './pages/login.tsx';
import { UnsealPage } from './pages/unseal.tsx';
import { ApiErrorNotice } from './components/notices.tsx';
import { useSelectedNamespace } from './router.ts';

const pollIntervalMs = 3_000;

/** Root component. Renders the unseal page, the login page or the main layout. */
export function Console(): JSX.Element {
  const [isWaiting, setWaiting] = useState(false);
  const [status] = useQuery('status', (signal) => callApi('sys/seal-status', { signal }, setWaiting), pollIntervalMs);
  const [credentials, setCredentials] = useState<{ readonly token: string; readonly self: JsonObject }>();
  const [logoutReason, setLogoutReason] = useState('');

  const end = useCallback((reason = '') => {
    setCredentials(undefined);
    setLogoutReason(reason);
  }, []);
  const selected = useSelectedNamespace();
  const session = useMemo(
    () => credentials && createSession(credentials, selected, { setWaiting, end }),
    [credentials, selected, end],
  );
  useExpiry(credentials?.self, end);

  // Keep the last known status during an outage, so that unsaved edits are not lost.
  const lastStatus = useRef<ApiResponse>(undefined);
  if (status.kind === 'loaded') lastStatus.current = status.value;
  if (lastStatus.current === undefined)
    return status.kind === 'failed' ? (
      <ApiErrorNotice error={status.error} resource="this node" />
    ) : (
      <p class="connecting">Connecting …</p>
    );
  const { data } = lastStatus.current;
  if (data['initialized'] !== true) return <UnsealPage status={data} />;
  if (data['sealed'] === true) return <UnsealPage status={data} />;
  if (session === undefined)
    return (
      <LoginPage clusterName={asString(data['cluster_name'])} logoutReason={logoutReason} onLogin={setCredentials} />
    );
  return (
    <SessionContext.Provider value={session}>
      <Layout isWaiting={isWaiting} onTokenRenewed={(self) => setCredentials({ token: session.token, self })} />
    </SessionContext.Provider>
  );
}

interface SessionCallbacks {
  readonly setWaiting: (isWaiting: boolean) => void;
  readonly end: (reason?: string) => void;
}

function createSession(
  { token, self }: { readonly token: string; readonly self: JsonObject },
  selected: string,
  { setWaiting, end }: SessionCallbacks,
): Session {
  const tokenNamespace = normalizeNamespace(asString(self['namespace_path']));
  const namespace = isWithinNamespace(selected, tokenNamespace) ? selected : tokenNamespace;
  return {
    token,
    self,
    namespace,
    tokenNamespace,
    end,
    request: async (path, options) => {
      try {
        return await callApi(path, { namespace, ...options, token }, setWaiting);
      } catch (error) {
        // A 403 means either an invalid token or a missing permission. Look up the token to find out which.
        if (error instanceof ApiError && error.status === 403 && !(await isTokenValid(token)))
          end('Your token has expired or was revoked. Log in again.');
        throw error;
      }
    },
  };
}

async function isTokenValid(token: string): Promise<boolean> {
  try {
    return (await lookUpOwnToken(token)) !== undefined;
  } catch {
    // The lookup itself failed, for example on a network error. Assume that the token is still valid.
    return true;
  }
}

function useExpiry(self: JsonObject | undefined, end: (reason: string) => void): void {
  useEffect(() => {
    const seconds = asNumber(self?.['ttl']);
    if (seconds === 0) return undefined;
    // Use the TTL instead of `expire_time`, because the browser's clock may differ from the cluster's.
    const until = Date.now() + seconds * 1000;
    const timer = setInterval(() => {
      if (Date.now() > until) end('Your token has expired. Log in again.');
    }, 1000);
    return () => clearInterval(timer);
  }, [self, end]);
}
