import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyBundleReportFact } from '@lockstep/x509/bundle-reports';
import { configCodec, federationCodec, issuerSetCodec, roleCodec, type SpiffeFact } from './facts.generated.ts';
import { configKey, federationAddedKey, federationKey, issuersKey, roleKey } from './keys.ts';

export function applySpiffeFact(state: WritableState, fact: SpiffeFact): undefined {
  switch (fact.type) {
    case 'configWritten':
      state.put(configKey, configCodec.encode(fact));
      return undefined;
    case 'issuersChanged':
      state.put(issuersKey, issuerSetCodec.encode(fact));
      state.wake(issuersKey, fact.dueMs);
      state.setCondition('rotation', fact.problem === '' ? undefined : 'rotation-blocked');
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
      state.wake(key, fact.source?.refreshMs || undefined);
      state.setCondition(key, fact.source?.lastError ? 'bundle-refresh-failed' : undefined);
      return undefined;
    }
    case 'federationDeleted':
      state.delete(federationKey(fact.trustDomain));
      state.wake(federationKey(fact.trustDomain), undefined);
      state.setCondition(federationKey(fact.trustDomain), undefined);
      return undefined;
    case 'bundleReported':
      return applyBundleReportFact(state, fact);
    default:
      return fact satisfies never;
  }
}
