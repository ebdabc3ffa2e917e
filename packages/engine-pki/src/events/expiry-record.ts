import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import { type ExpiryScan, expiryScanCodec } from '../facts.generated.ts';
import { expiryScanStorageKey } from '../keys.ts';

export function readExpiryScanState(state: Pick<ReadableState, 'get'>): ExpiryScan {
  return expiryScanCodec.decode(state.get(expiryScanStorageKey) ?? emptyValue);
}
