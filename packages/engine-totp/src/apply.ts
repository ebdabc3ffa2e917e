import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { retainedPeriods } from '@lockstep/otp/limits';
import { failuresCodec, type TotpFact, totpKeyCodec, usedCodesCodec } from './facts.generated.ts';
import { failedAttemptsStorageKey, totpRecordStorageKey, usedCodesStorageKey } from './keys.ts';
import { readUsedTimeSteps } from './records.ts';

export function applyTotpFact(state: WritableState, fact: TotpFact): JsonObject | undefined {
  switch (fact.type) {
    case 'keyWritten':
      state.put(totpRecordStorageKey(fact.name), totpKeyCodec.encode(fact));
      state.delete(usedCodesStorageKey(fact.name));
      state.delete(failedAttemptsStorageKey(fact.name));
      return undefined;
    case 'keyDeleted':
      state.delete(totpRecordStorageKey(fact.name));
      state.delete(usedCodesStorageKey(fact.name));
      state.delete(failedAttemptsStorageKey(fact.name));
      return undefined;
    case 'codeUsed': {
      const recent = readUsedTimeSteps(state, fact.name).filter((counter) => counter > fact.counter - retainedPeriods);
      state.put(usedCodesStorageKey(fact.name), usedCodesCodec.encode({ counters: [...recent, fact.counter] }));
      state.delete(failedAttemptsStorageKey(fact.name));
      return undefined;
    }
    case 'codeRejected':
      state.put(failedAttemptsStorageKey(fact.name), failuresCodec.encode(fact));
      return undefined;
    default:
      return fact satisfies never;
  }
}
