import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import { encodeStoredPolicy } from './stored-policy.ts';
import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import type { PolicyFact } from './facts.generated.ts';
import { passwordPolicyStorageKey, policyCountStorageKey, policyStorageKey } from './keys.ts';

export function applyPolicyFact(state: WritableState, fact: PolicyFact): JsonObject | undefined {
  const key = policyStorageKey(fact.name);
  const exists = state.get(key) !== undefined;
  const count = readCounter(state.get(policyCountStorageKey));
  switch (fact.type) {
    case 'policyWritten':
      state.put(key, encodeStoredPolicy(fact));
      if (!exists) state.put(policyCountStorageKey, encodeCounter(count + 1));
      return undefined;
    case 'policyDeleted':
      if (!exists) return undefined;
      state.delete(key);
      state.put(policyCountStorageKey, encodeCounter(count - 1));
      return undefined;
    case 'passwordPolicyWritten':
      state.put(passwordPolicyStorageKey(fact.name), Buffer.from(fact.text));
      return undefined;
    case 'passwordPolicyDeleted':
      state.delete(passwordPolicyStorageKey(fact.name));
      return undefined;
    default:
      return fact satisfies never;
  }
}
