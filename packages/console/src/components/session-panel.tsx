import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { asNumber, asString, type JsonObject } from '../api/fields.ts';
import { findPasswordPath, logOut, usesCookie } from '../api/login.ts';
import { useSession } from '../api/session.ts';
import { buildLink } from '../router.ts';
import { ExpiryBar, useNow } from './time.tsx';
import { ActionButton } from './action.tsx';
import { DraftContext } from '../forms/use-draft.ts';

/** Shows the user and the token's remaining time, and renews or ends the login. */
export function SessionPanel({ onTokenRenewed }: { readonly onTokenRenewed: (self: JsonObject) => void }): JSX.Element {
  const session = useSession();
  // The selected namespace may be locked or deleted, so manage the token in its own one.
  const { self, request, end, tokenNamespace: namespace } = session;
  const { dropAll } = useContext(DraftContext);
  const mayEnroll =
    session.namespace !== namespace || session.permissions.can('identity/mfa/method/totp/generate', 'update');
  const now = useNow(5000);
  const until = Date.parse(asString(self['expire_time']));
  const from = asNumber(self['creation_time']) * 1000;
  const isExpiringSoon = until - now < (until - from) / 3;
  const renewToken = async (): Promise<void> => {
    await request('auth/token/renew-self', { method: 'POST', precondition: { exempt: 'login' }, body: {}, namespace });
    onTokenRenewed((await request('auth/token/lookup-self', { namespace })).data);
  };
  const leave = async (): Promise<void> => {
    const reason = await logOut(session, namespace);
    dropAll();
    end(reason);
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
      {findPasswordPath(self) === undefined ? null : <a href={buildLink('password')}>Change password</a>}
      {asString(self['entity_id']) !== '' && mayEnroll ? <a href={buildLink('two-factor')}>Two-factor login</a> : null}
      <ActionButton onAction={leave}>Log out</ActionButton>
    </div>
  );
}
