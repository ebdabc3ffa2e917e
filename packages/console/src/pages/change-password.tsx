import { isJsonObject } from '@lockstep/contract/json';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { JsonObject } from '../api/fields.ts';
import { completeLogin, usesCookie } from '../api/login.ts';
import { callApi, hasStatus } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { usePasswordPath } from '../api/use-password-path.ts';
import { ActionForm, TextField } from '../components/forms.tsx';
import { NewPasswordFields, readNewPassword } from '../components/new-password.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { LoginCodeForm } from './login-code.tsx';

/** Changes the user's own password. The request is a login, so lockout and MFA apply to it. It replaces the session. */
export function ChangePasswordPage(): JSX.Element {
  const session = useSession();
  const { tokenNamespace: namespace } = session;
  const passwordPath = usePasswordPath();
  const [requirement, setRequirement] = useState<JsonObject>();
  const [isChanged, setChanged] = useState(false);
  const send = async (path: string, body: JsonObject): Promise<void> => {
    const consoleMode = usesCookie(session) ? 'login' : undefined;
    const response = await callApi(path, {
      namespace,
      consoleMode,
      method: 'POST',
      precondition: { exempt: 'login' },
      body,
    }).catch((cause: unknown) => {
      if (!hasStatus(cause, 404)) throw cause;
      throw new Error(
        "Nothing was changed. Your login's auth method is not userpass, so its passwords are managed elsewhere.",
        { cause },
      );
    });
    const required = response.auth?.['mfa_requirement'];
    if (isJsonObject(required)) return setRequirement(required);
    setChanged(true);
    session.replace(await completeLogin(response));
  };
  const renderStep = (path: string | undefined): JSX.Element => {
    if (path === undefined) return <p>Log in with a userpass user name and password to change that password.</p>;
    if (isChanged)
      return (
        <p class="verdict" role="status">
          Your password is changed, and you have a new login. Your earlier password logins have ended, with their
          tokens, leases and invitations.
        </p>
      );
    if (requirement !== undefined)
      return (
        <LoginCodeForm
          requirement={requirement}
          onSubmit={(body) => send('sys/mfa/validate', body)}
          onCancel={() => setRequirement(undefined)}
        />
      );
    return (
      <ActionForm
        submitLabel="Change password"
        onSubmit={(field) => send(path, { password: field('current'), new_password: readNewPassword(field) })}
      >
        <p>
          This ends all your password logins, including this one, and gives you a new login. It revokes the tokens,
          database accounts and other leases that you have obtained through them, and your invitations that nobody has
          accepted yet.
        </p>
        <TextField name="current" label="Current password" type="password" autocomplete="current-password" required />
        <NewPasswordFields />
      </ActionForm>
    );
  };
  return (
    <>
      <h1>Change password</h1>
      <div class="password-form">
        <QueryResult query={passwordPath} resource="your auth method">
          {renderStep}
        </QueryResult>
      </div>
    </>
  );
}
