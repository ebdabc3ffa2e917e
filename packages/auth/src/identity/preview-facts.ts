import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { applyIdentityFact } from './apply.ts';
import type { IdentityFact } from './facts.generated.ts';

/** Returns a view of the state as it will be after `facts` are applied. Does not modify `state`. */
export function previewStateAfterFacts(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  facts: readonly IdentityFact[],
): Pick<ReadableState, 'get'> {
  const changes = new Map<string, Uint8Array | undefined>();
  const overlay = (base: typeof state) => (key: string) => (changes.has(key) ? changes.get(key) : base.get(key));
  const preview: WritableState = {
    get: overlay(ignoreConflicts(state, 'apply repeats these reads')),
    rewoundMs: (key) => (changes.has(key) ? 0 : state.rewoundMs(key)),
    put: (key, value) => changes.set(key, value),
    delete: (key) => changes.set(key, undefined),
    wake: () => {},
    setCondition: () => {},
  };
  for (const fact of facts) applyIdentityFact(preview, fact);
  return { get: overlay(state) };
}
