import type { Call } from '@lockstep/contract/engine';
import { ldapFacts } from '../ldap/facts.generated.ts';
import { userpassFacts } from '../userpass/facts.generated.ts';
import { failuresPrefix, isLockedOut } from './failures.ts';
import { lockedUsersMax } from './limits.ts';

/** Lists the mount's locked-out users, scanning at most `lockedUsersListedMax` failed-login records. */
export async function listLockedUsers(call: Pick<Call, 'mount' | 'now' | 'state'>): Promise<readonly string[]> {
  const keys = await call.state.keys({ prefix: failuresPrefix, limit: lockedUsersMax });
  return keys.map((key) => key.slice(failuresPrefix.length)).filter((name) => isLockedOut(call, name));
}

/** Encoders for the fact that unlocks a user, keyed by auth method. */
export const unlockFactEncoders: { readonly [kind: string]: (name: string) => Uint8Array } = {
  ldap: (name) => ldapFacts.encode({ type: 'failuresReset', name }),
  userpass: (name) => userpassFacts.encode({ type: 'failuresReset', name }),
};
