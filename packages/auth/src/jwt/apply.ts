import type { WritableState } from '@lockstep/contract/state';
import { roleStorageKey } from '../roles/role-name.ts';
import { confirmedLoginCodec, jwtConfigCodec, type JwtFact, jwtRoleCodec } from './facts.generated.ts';
import { confirmedOidcLoginStorageKey, configStorageKey } from './keys.ts';

export function applyJwtFact(state: WritableState, fact: JwtFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configStorageKey, jwtConfigCodec.encode(fact));
      return undefined;
    case 'roleWritten':
      state.put(roleStorageKey(fact.name), jwtRoleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleStorageKey(fact.name));
      return undefined;
    case 'loginConfirmed':
      state.put(confirmedOidcLoginStorageKey(fact.id), confirmedLoginCodec.encode(fact));
      state.wake(confirmedOidcLoginStorageKey(fact.id), fact.expiresMs);
      return undefined;
    case 'confirmedLoginDeleted':
      state.delete(confirmedOidcLoginStorageKey(fact.id));
      state.wake(confirmedOidcLoginStorageKey(fact.id), undefined);
      return undefined;
    default:
      return fact satisfies never;
  }
}
