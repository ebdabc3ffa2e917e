import type { WritableState } from '@lockstep/contract/state';
import { roleKey } from '../roles/role-name.ts';
import { confirmedLoginCodec, jwtConfigCodec, type JwtFact, jwtRoleCodec } from './facts.generated.ts';
import { confirmedLoginKey, configKey } from './keys.ts';

export function applyJwtFact(state: WritableState, fact: JwtFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configKey, jwtConfigCodec.encode(fact));
      return undefined;
    case 'roleWritten':
      state.put(roleKey(fact.name), jwtRoleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleKey(fact.name));
      return undefined;
    case 'loginConfirmed':
      state.put(confirmedLoginKey(fact.id), confirmedLoginCodec.encode(fact));
      state.wake(confirmedLoginKey(fact.id), fact.expiresMs);
      return undefined;
    case 'confirmedLoginDeleted':
      state.delete(confirmedLoginKey(fact.id));
      state.wake(confirmedLoginKey(fact.id), undefined);
      return undefined;
    default:
      return fact satisfies never;
  }
}
