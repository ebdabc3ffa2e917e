import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { applyLeaseFact } from './apply.ts';
import { type LeaseFact, leaseFacts } from './facts.generated.ts';

/**
 * The engine that stores leases. The server implements its routes, because renewal and revocation call the issuing
 * engine.
 */
export const leaseEngine: Engine = defineEngine<LeaseFact>({
  kind: 'lease',
  description: 'leases of issued credentials',
  facts: leaseFacts,
  routes: [],
  apply: applyLeaseFact,
});
