import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { applyIdentityFact } from './apply.ts';
import type { IdentityFact } from './facts.generated.ts';

/** Returns a view of the state as it will be after `facts` are applied. Does not modify `state`. */
export function previewStateAfterFacts(
  state: Pick<ReadableState, 'get'>,
  facts: readonly IdentityFact[],
  factVersion: number,
): Pick<ReadableState, 'get'> {
  const changes = new Map<string, Uint8Array | undefined>();
  const preview: WritableState = {
    get: (key) => (changes.has(key) ? changes.get(key) : state.get(key)),
    put: (key, value) => changes.set(key, value),
    delete: (key) => changes.set(key, undefined),
    wake: () => {},
  };
  for (const fact of facts) applyIdentityFact(preview, fact, { factVersion });
  return preview;
}
