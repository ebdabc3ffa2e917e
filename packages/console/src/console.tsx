import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { type ApiResponse, callApi, type Credentials, hasStatus } from './api/request.ts';
import { parseAuthorizationRequest } from './api/authorization.ts';
import { explainConflicts } from './api/explain-conflicts.ts';
import { asString } from './api/fields.ts';
import { type Login, lookUpOwnToken } from './api/login.ts';
import { isWithinNamespace, normalizeNamespace } from './api/namespace-path.ts';
import { unrestricted } from './api/permissions.ts';
import { type Session, SessionContext } from './api/session.ts';
import { expiredMessage, getMountedLogin, useLogin } from './api/use-login.ts';
import { useQuery } from './api/use-query.ts';
import { Layout } from './layout.tsx';
import { AuthorizePage } from './pages/authorize.tsx';
import { LoginPage } from './pages/login.tsx';
import { UnsealPage } from './pages/unseal.tsx';
import { ApiErrorNotice } from './components/notices.tsx';
import { useSelectedNamespace } from './router.ts';
import { useInvitation } from './api/use-invitation.ts';
import { useHandover } from './api/use-handover.ts';
import { HandoverPage } from './pages/handover.tsx';
import { InvitationPage } from './pages/invitation.tsx';
import { DraftContext, useDraftStore } from './forms/use-draft.ts';

const pollIntervalMs = 3_000;

/**
 * Root component. Renders the unseal page, a link's page, the login page, the OIDC provider's page or the main layout.
 */
export function Console(): JSX.Element {
  const [isWaiting, setWaiting] = useState(false);
  const [status] = useQuery('status', (signal) => callApi('sys/seal-status', { signal }, setWaiting), pollIntervalMs);
  // Keep the last known status during an outage, so that unsaved edits are not lost.
  const lastStatus = useRef<ApiResponse>(undefined);
  if (status.kind === 'loaded') lastStatus.current = status.value;
  const data = lastStatus.current?.data;
  const isNodeReady = data?.['initialized'] === true && data['sealed'] !== true;

  const [authorization] = useState(() => parseAuthorizationRequest(new URL(location.href)));
  const [state, { start, update, end }] = useLogin(isNodeReady, authorization === undefined);
  const mountedLogin = getMountedLogin(state);
  const drafts = useDraftStore(mountedLogin);
  const [invitation, discardInvitation] = useInvitation();
  const [handover, discardHandover] = useHandover();
  const selected = useSelectedNamespace();
  const session = useMemo(
    () => mountedLogin && createSession(mountedLogin, selected, { setWaiting, replace: start, end }),
    [mountedLogin, selected, start, end],
  );

  if (data === undefined && status.kind === 'failed')
    return <ApiErrorNotice error={status.error} resource="this node" />;
  if (data !== undefined && !isNodeReady) return <UnsealPage status={data} />;
  const clusterName = asString(data?.['cluster_name']);
  if (invitation !== undefined)
    return (
      <InvitationPage
        key={invitation}
        invitation={invitation}
        clusterName={clusterName}
        onLogin={(login) => {
          start(login);
          discardInvitation();
        }}
        onCancel={discardInvitation}
      />
    );
  if (handover !== undefined)
    return (
      <HandoverPage
        key={handover}
        handover={handover}
        clusterName={clusterName}
        onLogin={(login) => {
          start(login);
          discardHandover();
        }}
        onCancel={discardHandover}
      />
    );
  if (authorization !== undefined)
    return <AuthorizePage request={authorization} clusterName={clusterName} state={state} onLogin={start} />;
  if (state.kind === 'logged-out')
    return <LoginPage clusterName={clusterName} logoutReason={state.reason} onLogin={start} />;
  if (session === undefined) return <p class="connecting">Connecting …</p>;
  return (
    <SessionContext.Provider value={session}>
      <DraftContext.Provider value={drafts}>
        {state.kind === 'resuming' ? <p class="connecting">Connecting …</p> : null}
        <div hidden={state.kind === 'resuming'}>
          <Layout isWaiting={isWaiting} onTokenRenewed={update} />
        </div>
      </DraftContext.Provider>
    </SessionContext.Provider>
  );
}

interface SessionCallbacks {
  readonly setWaiting: (isWaiting: boolean) => void;
  readonly replace: Session['replace'];
  readonly end: Session['end'];
}

function createSession(
  { credentials, self, warnings }: Login,
  selected: string,
  { setWaiting, replace, end }: SessionCallbacks,
): Session {
  const tokenNamespace = normalizeNamespace(asString(self['namespace_path']));
  const namespace = isWithinNamespace(selected, tokenNamespace) ? selected : tokenNamespace;
  return {
    credentials,
    self,
    warnings,
    namespace,
    tokenNamespace,
    // The layout reads the real permissions and mounts.
    permissions: unrestricted,
    mounts: [],
    teams: [],
    usesAccessRequests: false,
    refreshAccess: () => undefined,
    homeCache: new Map(),
    replace,
    end,
    request: explainConflicts(async (path, options) => {
      try {
        return await callApi(path, { namespace, ...options, ...credentials }, setWaiting);
      } catch (error) {
        // A 403 means either an invalid token or a missing permission. Look up the token to find out which.
        if (hasStatus(error, 403) && !(await isTokenValid(credentials))) end(expiredMessage);
        throw error;
      }
    }),
  };
}

async function isTokenValid(credentials: Credentials): Promise<boolean> {
  try {
    return (await lookUpOwnToken(credentials)) !== undefined;
  } catch {
    // The lookup itself failed, for example on a network error. Assume that the token is still valid.
    return true;
  }
}
