import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { roleStorageKey } from '../roles/role-name.ts';
import { certConfigCodec, type CertFact, storedCrlCodec, trustedCertificateCodec } from './facts.generated.ts';
import { configStorageKey, crlChangeMarkerStorageKey, crlStorageKey } from './keys.ts';

export function applyCertAuthFact(state: WritableState, fact: CertFact): undefined {
  switch (fact.type) {
    case 'certificateTrusted':
      state.put(roleStorageKey(fact.name), trustedCertificateCodec.encode(fact));
      return undefined;
    case 'certificateDeleted':
      state.delete(roleStorageKey(fact.name));
      return undefined;
    case 'configWritten':
      state.put(configStorageKey, certConfigCodec.encode(fact));
      return undefined;
    case 'crlStored':
      state.put(crlStorageKey(fact.name), storedCrlCodec.encode(fact));
      state.put(crlChangeMarkerStorageKey, emptyValue);
      state.wake(crlStorageKey(fact.name), fact.refreshMs === 0 ? undefined : fact.refreshMs);
      return undefined;
    case 'crlChecked':
      state.wake(crlStorageKey(fact.name), fact.refreshMs);
      return undefined;
    case 'crlDeleted':
      state.delete(crlStorageKey(fact.name));
      state.put(crlChangeMarkerStorageKey, emptyValue);
      state.wake(crlStorageKey(fact.name), undefined);
      return undefined;
    default:
      return fact satisfies never;
  }
}
