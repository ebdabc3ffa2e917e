import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import type { PolicyFact } from './facts.generated.ts';
import { passwordPolicyKey, policyCountKey, policyKey } from './keys.ts';

export function applyPolicyFact(state: WritableState, fact: PolicyFact): JsonObject | undefined {
  const key = policyKey(fact.name);
  const exists = state.get(key) !== undefined;
  const count = readCounter(state.get(policyCountKey));
  switch (fact.type) {
    case 'policyWritten':
      state.put(key, Buffer.from(fact.text));
      if (!exists) state.put(policyCountKey, encodeCounter(count + 1));
      return undefined;
    case 'policyDeleted':
      if (!exists) return undefined;
      state.delete(key);
      state.put(policyCountKey, encodeCounter(count - 1));
      return undefined;
    case 'passwordPolicyWritten':
      state.put(passwordPolicyKey(fact.name), Buffer.from(fact.text));
      return undefined;
    case 'passwordPolicyDeleted':
      state.delete(passwordPolicyKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
