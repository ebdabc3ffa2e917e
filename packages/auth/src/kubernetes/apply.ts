import type { WritableState } from '@lockstep/contract/state';
import { roleKey } from '../roles/role-name.ts';
import { kubernetesConfigCodec, type KubernetesFact, kubernetesRoleCodec } from './facts.generated.ts';
import { configKey } from './keys.ts';

export function applyKubernetesFact(state: WritableState, fact: KubernetesFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configKey, kubernetesConfigCodec.encode(fact));
      return undefined;
    case 'roleWritten':
      state.put(roleKey(fact.name), kubernetesRoleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
