import type { WritableState } from '@lockstep/contract/state';
import { roleStorageKey } from '../roles/role-name.ts';
import {
  awsAccountRoleCodec,
  awsClientConfigCodec,
  type AwsFact,
  awsIdentityConfigCodec,
  awsRoleCodec,
} from './facts.generated.ts';
import { accountRoleKey, clientConfigKey, identityConfigKey } from './keys.ts';

export function applyAwsFact(state: WritableState, fact: AwsFact): undefined {
  switch (fact.type) {
    case 'clientConfigWritten':
      state.put(clientConfigKey, awsClientConfigCodec.encode(fact));
      return undefined;
    case 'clientConfigDeleted':
      state.delete(clientConfigKey);
      return undefined;
    case 'identityConfigWritten':
      state.put(identityConfigKey, awsIdentityConfigCodec.encode(fact));
      return undefined;
    case 'accountRoleWritten':
      state.put(accountRoleKey(fact.accountId), awsAccountRoleCodec.encode(fact));
      return undefined;
    case 'accountRoleDeleted':
      state.delete(accountRoleKey(fact.accountId));
      return undefined;
    case 'roleWritten':
      state.put(roleStorageKey(fact.name), awsRoleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleStorageKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
