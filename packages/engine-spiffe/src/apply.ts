import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyBundleReportFact } from '@lockstep/x509/bundle-reports';
import { applyBundleCheck, resetBundleCheck } from '@lockstep/spiffe/bundle-check';
import {
  configCodec,
  federationCodec,
  issuerSetCodec,
  issuersCheckedCodec,
  roleCodec,
  type SpiffeFact,
} from './facts.generated.ts';
import { configKey, federationAddedKey, federationKey, issuersCheckedKey, issuersKey, roleKey } from './keys.ts';

export function applySpiffeFact(state: WritableState, fact: SpiffeFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configKey, configCodec.encode(fact));
      return undefined;
    case 'issuersChanged':
      state.put(issuersKey, issuerSetCodec.encode(fact));
      state.delete(issuersCheckedKey);
      state.wake(issuersKey, fact.dueMs);
      state.setCondition('rotation', fact.problem === '' ? undefined : 'rotation-blocked');
      return undefined;
    case 'issuersChecked':
      state.put(issuersCheckedKey, issuersCheckedCodec.encode(fact));
      state.wake(issuersKey, fact.dueMs);
      return undefined;
    case 'roleWritten':
      state.put(roleKey(fact.name), roleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleKey(fact.name));
      return undefined;
    case 'federationWritten': {
      const key = federationKey(fact.trustDomain);
      if (state.get(key) === undefined) state.put(federationAddedKey, emptyValue);
      state.put(key, federationCodec.encode(fact));
      return resetBundleCheck(state, key, fact.source);
    }
    case 'federationDeleted':
      state.delete(federationKey(fact.trustDomain));
      return resetBundleCheck(state, federationKey(fact.trustDomain), undefined);
    case 'bundleChecked':
      return applyBundleCheck(state, fact);
    case 'bundleReported':
      return applyBundleReportFact(state, fact);
    default:
      return fact satisfies never;
  }
}
