import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { failuresCodec, type TotpFact, totpKeyCodec, usedCodesCodec } from './facts.generated.ts';
import { failuresKey, totpKeyKey, usedKey } from './keys.ts';
import { readUsed } from './records.ts';

/** Number of periods for which used codes are retained. Older codes are invalid even with the maximum skew. */
const rememberedPeriods = 3;

export function apply(state: WritableState, fact: TotpFact): JsonObject | undefined {
  switch (fact.type) {
    case 'keyWritten':
      state.put(totpKeyKey(fact.name), totpKeyCodec.encode(fact));
      state.delete(usedKey(fact.name));
      state.delete(failuresKey(fact.name));
      return undefined;
    case 'keyDeleted':
      state.delete(totpKeyKey(fact.name));
      state.delete(usedKey(fact.name));
      state.delete(failuresKey(fact.name));
      return undefined;
    case 'codeUsed': {
      const recent = readUsed(state, fact.name).filter((counter) => counter > fact.counter - rememberedPeriods);
      state.put(usedKey(fact.name), usedCodesCodec.encode({ counters: [...recent, fact.counter] }));
      state.delete(failuresKey(fact.name));
      return undefined;
    }
    case 'codeRejected':
      state.put(failuresKey(fact.name), failuresCodec.encode(fact));
      return undefined;
    default:
      return fact satisfies never;
  }
}
