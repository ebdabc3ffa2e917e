import type { ReadableState } from '@lockstep/contract/state';
import { applyIdentityFact } from './apply.ts';
import type { IdentityFact } from './facts.generated.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';

/** Returns a view of the state as it will be after `facts` are applied. Does not modify `state`. */
export function previewStateAfterFacts(state: ReadableState, facts: readonly IdentityFact[]): ReadableState {
  const ignoresConflicts = 'concurrent logins may update the same aliases and groups';
  const overlay = new StateOverlay<void>({ state: () => state }, { ignoresConflicts });
  for (const fact of facts) applyIdentityFact(overlay.write(), fact, { timeMs: 0 });
  return overlay.read();
}
