// Sends the requests of the engine `public-ca` to the CA and the DNS servers of workloads/public-ca.ts.
import type { SourcePatch } from '../../support/patch-sources.ts';

export const publicCaPatches: readonly SourcePatch[] = [
  {
    module: '/engine-public-ca/src/acme/client.ts',
    from: 'await this.#call',
    to: 'await globalThis.simulatedPublicCa',
  },
  {
    module: '/engine-public-ca/src/dns/exchange.ts',
    from: 'call.network.connect(',
    to: 'globalThis.simulatedPublicCa.connect(',
  },
];
