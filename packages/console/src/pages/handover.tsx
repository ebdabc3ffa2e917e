import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { asString } from '../api/fields.ts';
import { type Login, loginWithToken } from '../api/login.ts';
import { callApi, hasStatus } from '../api/request.ts';
import type { Handover } from '../api/use-handover.ts';
import { ClusterLogo } from '../components/cluster-logo.tsx';
import { ActionForm, TextField } from '../components/forms.tsx';
import { useLoginSteps } from './login.tsx';

interface HandoverProps {
  readonly handover: Handover;
  readonly clusterName: string;
  readonly onLogin: (login: Login) => void;
  readonly onCancel: () => void;
}

/**
 * Starts the session of a link from `lockstep console`. It asks first, because someone else's link would log the user
 * in to that person's account, where she might then store a secret.
 */
export function HandoverPage({ handover, clusterName, onLogin, onCancel }: HandoverProps): JSX.Element {
  const { options, handleAuth } = useLoginSteps(handover.namespace, onLogin);
  // The link works once, so its token is kept for another attempt.
  const unwrapped = useRef<string>(undefined);
  const unwrap = async (code: string): Promise<string> => {
    const token = handover.tokenStart + code;
    const request = {
      method: 'POST',
      precondition: { exempt: 'login' },
      namespace: handover.namespace,
      token,
    } as const;
    const { auth } = await callApi('sys/wrapping/unwrap', request).catch((error: unknown) => {
      if (!hasStatus(error, 400, 403)) throw error;
      const advice = handover.code === undefined ? 'Check the code. If it is right, this' : 'This';
      throw new Error(`${advice} link has expired, or was used. Run lockstep console again.`);
    });
    return asString(auth?.['client_token']);
  };
  const logIn = async (field: (name: string) => string): Promise<void> => {
    unwrapped.current ??= await unwrap(handover.code ?? field('code').trim());
    await handleAuth(await loginWithToken(unwrapped.current, options.consoleMode));
  };
  return (
    <main class="auth-page">
      <ClusterLogo members={[]} />
      <h1>Open {clusterName || 'Lockstep'}</h1>
      <ActionForm submitLabel="Continue" onCancel={onCancel} onSubmit={logIn}>
        <p>
          Continue only if you have just run <code>lockstep console</code>. A link from someone else logs you in as that
          person.
        </p>
        {handover.code === undefined ? (
          <TextField name="code" label="Code from your terminal" isMono required autoFocus />
        ) : null}
      </ActionForm>
    </main>
  );
}
