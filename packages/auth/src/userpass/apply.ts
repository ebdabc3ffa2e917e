import type { WritableState } from '@lockstep/contract/state';
import { recordFailedLogin, failuresKey } from '../lockout/failures.ts';
import { roleKey } from '../roles/role-name.ts';
import { userCodec, type UserpassFact } from './facts.generated.ts';

export function applyUserpassFact(state: WritableState, fact: UserpassFact): undefined {
  switch (fact.type) {
    case 'userStored':
      state.put(roleKey(fact.name), userCodec.encode(fact));
      return undefined;
    case 'userRemoved':
      state.delete(roleKey(fact.name));
      state.delete(failuresKey(fact.name));
      return undefined;
    case 'loginFailed':
      recordFailedLogin(state, fact);
      return undefined;
    case 'failuresReset':
      state.delete(failuresKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
