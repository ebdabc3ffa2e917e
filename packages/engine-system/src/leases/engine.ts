import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { apply } from './apply.ts';
import { type LeaseFact, leaseFacts } from './facts.generated.ts';

/** What keeps the leases. Its routes are the host's own, since renewing and revoking is for the engines that gave them out. */
export const leaseEngine: Engine = defineEngine<LeaseFact>({
  kind: 'lease',
  description: 'what was given out and ends by itself',
  facts: leaseFacts,
  routes: [],
  apply,
});
