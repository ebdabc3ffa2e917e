import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { apply } from './apply.ts';
import { type ForwardingFact, forwardingFacts } from './facts.generated.ts';

/** What is still at the Vault that a cluster moves in from. Its routes are the host's own, since they ask that Vault. */
export const forwardingEngine: Engine = defineEngine<ForwardingFact>({
  kind: 'forwarding',
  description: 'what is still at the old Vault',
  facts: forwardingFacts,
  routes: [],
  apply,
});
