import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { asNumber, asString, type JsonObject } from '../api/fields.ts';
import { isRevokedByLogout, logOut, usesCookie } from '../api/login.ts';
import { useSession } from '../api/session.ts';
import { usePasswordPath } from '../api/use-password-path.ts';
import { buildLink } from '../router.ts';
import { ExpiryBar, useNow } from './time.tsx';
import { ActionButton } from './action.tsx';
import { ConfirmDialog } from './confirm-button.tsx';
import { DraftContext } from '../forms/use-draft.ts';

const inputWarning = 'You have input that is not saved, in this tab or another. It cannot be restored after a logout.';
// Another tab or program may have used the token, so the page cannot know whether it has leases.
const revocationWarning =
  'This revokes your token, its child tokens, its pending invitations and its leases, such as database accounts. ' +
  'AWS sessions work until they expire.';

/** Shows the user and the token's remaining time, and renews or ends the login. */
export function SessionPanel({ onTokenRenewed }: { readonly onTokenRenewed: (self: JsonObject) => void }): JSX.Element {
  const session = useSession();
  // The selected namespace may be locked or deleted, so manage the token in its own one.
  const { self, request, end, tokenNamespace: namespace } = session;
  const { dropAll, hasAny } = useContext(DraftContext);
  const [question, setQuestion] = useState<{ readonly hasInput: boolean }>();
  const password = usePasswordPath();
  const mayEnroll =
    session.namespace !== namespace || session.permissions.can('identity/mfa/method/totp/generate', 'update');
  const now = useNow(5000);
  const until = Date.parse(asString(self['expire_time']));
  const from = asNumber(self['creation_time']) * 1000;
  // A renewal grants the first TTL again, so an earlier one could shorten the login.
  const isExpiringSoon = until - now < (asNumber(self['creation_ttl']) * 1000) / 3;
  const renewToken = async (): Promise<void> => {
    await request('auth/token/renew-self', { method: 'POST', precondition: { exempt: 'login' }, body: {}, namespace });
    onTokenRenewed((await request('auth/token/lookup-self', { namespace })).data);
  };
  const leave = async (): Promise<void> => {
    const reason = await logOut(session, namespace);
    dropAll();
    end(reason);
  };
  const ask = async (): Promise<void> => {
    const hasInput = await hasAny();
    if (hasInput || isRevokedByLogout(session)) setQuestion({ hasInput });
    else await leave();
  };
  return (
    <div class="session">
      <span class="display-name">{asString(self['display_name']) || 'token'}</span>
      {Number.isNaN(until) ? (
        <span class="muted">{'id' in self ? 'never expires' : 'token details unavailable'}</span>
      ) : (
        <ExpiryBar fromMs={from} untilMs={until} />
      )}
      {usesCookie(session) ? null : <small>A reload ends this login</small>}
      {self['renewable'] === true && isExpiringSoon ? (
        <ActionButton onAction={renewToken}>Stay logged in</ActionButton>
      ) : null}
      {password.kind === 'loaded' && password.value !== undefined ? (
        <a href={buildLink('password')}>Change password</a>
      ) : null}
      {asString(self['entity_id']) !== '' && mayEnroll ? <a href={buildLink('two-factor')}>Two-factor login</a> : null}
      <ActionButton onAction={ask}>Log out</ActionButton>
      {question === undefined ? null : (
        <ConfirmDialog
          label="Log out"
          question={question.hasInput ? 'Log out and discard your unsaved input?' : 'Log out?'}
          onConfirm={leave}
          onClose={() => setQuestion(undefined)}
        >
          {question.hasInput ? inputWarning : null} {isRevokedByLogout(session) ? revocationWarning : null}
        </ConfirmDialog>
      )}
    </div>
  );
}
