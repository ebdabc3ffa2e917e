import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { applyForwardingFact } from './apply.ts';
import { type ForwardingFact, forwardingFacts } from './facts.generated.ts';

/**
 * Tracks the mounts that are forwarded to the source Vault during a migration. The server implements its routes,
 * because they call that Vault.
 */
export const forwardingEngine: Engine = defineEngine<ForwardingFact>({
  kind: 'forwarding',
  description: 'mounts forwarded to the source Vault',
  facts: forwardingFacts,
  routes: [],
  apply: applyForwardingFact,
});
