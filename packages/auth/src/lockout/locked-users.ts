import type { Call } from '@lockstep/contract/engine';
import { ldapFacts } from '../ldap/facts.generated.ts';
import { userpassFacts } from '../userpass/facts.generated.ts';
import { failedLoginsPrefix, isLockedOut } from './failures.ts';
import { scannedLockoutRecordsMax } from './limits.ts';

/** Lists the mount's locked-out users, scanning at most `scannedLockoutRecordsMax` failed-login records. */
export async function listLockedUsers(call: Pick<Call, 'mount' | 'now' | 'state'>): Promise<readonly string[]> {
  const keys = await call.state.keys({ prefix: failedLoginsPrefix, limit: scannedLockoutRecordsMax });
  return keys.map((key) => key.slice(failedLoginsPrefix.length)).filter((name) => isLockedOut(call, name));
}

/** For each auth method, a function that encodes the fact that unlocks a user. */
export const userUnlockEncodersByAuthMethod: { readonly [kind: string]: (name: string) => Uint8Array } = {
  ldap: (name) => ldapFacts.encode({ type: 'failuresReset', name }),
  userpass: (name) => userpassFacts.encode({ type: 'failuresReset', name }),
};
