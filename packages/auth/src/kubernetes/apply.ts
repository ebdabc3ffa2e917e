import type { WritableState } from '@lockstep/contract/state';
import { roleStorageKey } from '../roles/role-name.ts';
import { kubernetesConfigCodec, type KubernetesFact, kubernetesRoleCodec } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';

export function applyKubernetesFact(state: WritableState, fact: KubernetesFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configStorageKey, kubernetesConfigCodec.encode(fact));
      return undefined;
    case 'roleWritten':
      state.put(roleStorageKey(fact.name), kubernetesRoleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleStorageKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
