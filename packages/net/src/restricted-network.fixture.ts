import { lookup } from 'node:dns/promises';
import type { OutboundNetwork } from '@lockstep/contract/outbound-network';
import { parseAddressRule } from './address-rules.ts';
import { createResponseBudget } from './response-budget.ts';
import { createRestrictedNetwork } from './restricted-network.ts';

/** Returns the network of a namespace with the given `allowed_addresses`. */
export function createTestNetwork(...allowed: readonly string[]): OutboundNetwork {
  const network = createRestrictedNetwork({
    id: JSON.stringify(allowed),
    rules: { allowed: allowed.flatMap((text) => parseAddressRule(text) ?? []), denied: [] },
    resolve: (name) => lookup(name, { all: true }),
    listClusterAddresses: () => Promise.resolve([]),
  });
  return { ...network, budget: createResponseBudget() };
}
