import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyBundleCheck, resetBundleCheck } from '@lockstep/spiffe/bundle-check';
import { roleStorageKey } from '../roles/role-name.ts';
import { configCodec, roleCodec, type SpiffeauthFact } from './facts.generated.ts';
import { configStorageKey, roleChangeMarkerStorageKey } from './keys.ts';

export function applySpiffeAuthFact(state: WritableState, fact: SpiffeauthFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configStorageKey, configCodec.encode(fact));
      return resetBundleCheck(state, configStorageKey, fact.source);
    case 'bundleChecked':
      return applyBundleCheck(state, fact);
    case 'roleWritten':
      state.put(roleStorageKey(fact.name), roleCodec.encode(fact));
      state.put(roleChangeMarkerStorageKey, emptyValue);
      return undefined;
    case 'roleDeleted':
      state.delete(roleStorageKey(fact.name));
      state.put(roleChangeMarkerStorageKey, emptyValue);
      return undefined;
    default:
      return fact satisfies never;
  }
}
