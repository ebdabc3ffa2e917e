import type { WritableState } from '@lockstep/contract/state';
import { recordFailedLogin, failedLoginsStorageKey } from '../lockout/failures.ts';
import { ldapConfigCodec, type LdapFact, ldapGroupCodec, ldapUserCodec } from './facts.generated.ts';
import { configStorageKey, groupPrefix, userPrefix } from './keys.ts';

export function applyLdapFact(state: WritableState, fact: LdapFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configStorageKey, ldapConfigCodec.encode(fact));
      return undefined;
    case 'userWritten':
      state.put(userPrefix + fact.name, ldapUserCodec.encode(fact));
      return undefined;
    case 'userDeleted':
      state.delete(userPrefix + fact.name);
      return undefined;
    case 'groupWritten':
      state.put(groupPrefix + fact.name, ldapGroupCodec.encode(fact));
      return undefined;
    case 'groupDeleted':
      state.delete(groupPrefix + fact.name);
      return undefined;
    case 'loginFailed':
      recordFailedLogin(state, fact);
      // Schedule deletion of the failed-login record for when it expires. Otherwise clients could fill storage by
      // trying arbitrary usernames.
      state.wake(failedLoginsStorageKey(fact.name), fact.atMs + Math.max(fact.lockedMs, fact.resetMs));
      return undefined;
    case 'failuresReset':
      state.delete(failedLoginsStorageKey(fact.name));
      state.wake(failedLoginsStorageKey(fact.name), undefined);
      return undefined;
    default:
      return fact satisfies never;
  }
}
