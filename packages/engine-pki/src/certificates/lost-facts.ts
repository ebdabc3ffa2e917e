import type { ReadableState } from '@lockstep/contract/state';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { certificateStorageKey, issuerStorageKey } from '../keys.ts';

/**
 * Selects the lost certificates and revocations that the mount lacks.
 * A stored certificate can be revoked by its serial.
 */
export function repeatsLostFact(fact: PkiFact, state: ReadableState): boolean {
  if (fact.type === 'certificateRetained') return state.get(certificateStorageKey(fact.serial)) === undefined;
  if (fact.type !== 'certificateIssued' && fact.type !== 'certificateRevoked') return false;
  if (state.get(issuerStorageKey(fact.issuerId)) === undefined) return false;
  const stored = state.get(certificateStorageKey(fact.serial));
  if (stored === undefined) return true;
  return fact.type === 'certificateRevoked' && certificateCodec.decode(stored).revokedAtMs === undefined;
}
