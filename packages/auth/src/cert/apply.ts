import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { roleKey } from '../roles/role-name.ts';
import { certConfigCodec, type CertFact, storedCrlCodec, trustedCertificateCodec } from './facts.generated.ts';
import { configKey, crlVersionKey, crlKey } from './keys.ts';

export function applyCertAuthFact(state: WritableState, fact: CertFact): undefined {
  switch (fact.type) {
    case 'certificateTrusted':
      state.put(roleKey(fact.name), trustedCertificateCodec.encode(fact));
      return undefined;
    case 'certificateDeleted':
      state.delete(roleKey(fact.name));
      return undefined;
    case 'configWritten':
      state.put(configKey, certConfigCodec.encode(fact));
      return undefined;
    case 'crlStored':
      state.put(crlKey(fact.name), storedCrlCodec.encode(fact));
      state.put(crlVersionKey, emptyValue);
      state.wake(crlKey(fact.name), fact.refreshMs === 0 ? undefined : fact.refreshMs);
      return undefined;
    case 'crlDeleted':
      state.delete(crlKey(fact.name));
      state.put(crlVersionKey, emptyValue);
      state.wake(crlKey(fact.name), undefined);
      return undefined;
    default:
      return fact satisfies never;
  }
}
