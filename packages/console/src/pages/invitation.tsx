import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Login } from '../api/login.ts';
import { callApi } from '../api/request.ts';
import type { Invitation } from '../api/use-invitation.ts';
import { toApiError } from '../api/use-query.ts';
import { ClusterLogo } from '../components/cluster-logo.tsx';
import { ActionForm } from '../components/forms.tsx';
import { NewPasswordFields, readNewPassword } from '../components/new-password.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import { LoginPage, useLoginSteps } from './login.tsx';

interface InvitationProps {
  readonly invitation: Invitation | 'malformed';
  readonly clusterName: string;
  readonly onLogin: (login: Login) => void;
  readonly onCancel: () => void;
}

/** Sets the password of a new user or resets that of an existing one, and logs the user in. */
export function InvitationPage({ invitation, clusterName, onLogin, onCancel }: InvitationProps): JSX.Element {
  const namespace = invitation === 'malformed' ? '' : invitation.namespace;
  const { options, handleAuth, codeForm } = useLoginSteps(namespace, onLogin);
  // Present once the invitation is used.
  const [loginReason, setLoginReason] = useState<string>();
  const accept = async ({ username, secret }: Invitation, password: string): Promise<void> => {
    const name = encodeURIComponent(username);
    await callApi(`sys/users/${name}/accept`, {
      namespace,
      method: 'POST',
      precondition: { exempt: 'login' },
      body: { secret, password },
    });
    const outcome = `The password of ${username}${namespace === '' ? '' : ` in the namespace ${namespace}`} is set`;
    await callApi(`auth/userpass/login/${name}`, {
      ...options,
      method: 'POST',
      precondition: { exempt: 'login' },
      body: { password },
    })
      .then(handleAuth)
      .then(
        () => setLoginReason(`${outcome}. Log in with it.`),
        (error: unknown) => setLoginReason(`${outcome}, but the login failed: ${toApiError(error).message}`),
      );
  };
  if (loginReason !== undefined && codeForm === undefined)
    return <LoginPage clusterName={clusterName} logoutReason={loginReason} onLogin={onLogin} />;
  return (
    <main class="auth-page">
      <ClusterLogo members={[]} />
      <h1>Join {clusterName || 'Lockstep'}</h1>
      {invitation === 'malformed' ? (
        <ActionForm submitLabel="Open the console" onSubmit={async () => onCancel()}>
          <ErrorMessage text="This invitation is incomplete. Copy the whole link, or ask for a new one." />
        </ActionForm>
      ) : (
        (codeForm ?? (
          <ActionForm
            submitLabel="Set password and log in"
            onCancel={onCancel}
            onSubmit={(field) => accept(invitation, readNewPassword(field))}
          >
            <p>
              Your user name is <b>{invitation.username}</b>. Choose a password that you use nowhere else.
            </p>
            {namespace === '' ? null : (
              <p class="notice">
                This account belongs to the namespace {namespace}, whose administrators can see your password. Enter
                that namespace when you log in.
              </p>
            )}
            {/* Password managers save this name with the password. */}
            <input hidden readOnly autocomplete="username" value={invitation.username} />
            <NewPasswordFields autoFocus />
          </ActionForm>
        ))
      )}
    </main>
  );
}
