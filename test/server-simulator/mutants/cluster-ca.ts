import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'restore-discards-snapshot-ca',
    invariant: 'cluster-ca/not-retained',
    workloads: ['cluster-ca'],
    patches: [{ module: '/membership-carryover.ts', from: 'buildCaReplacementFacts(state, fact)', to: '[fact]' }],
  },
  {
    name: 'node-ignores-adopted-ca',
    invariant: 'cluster-ca/not-adopted',
    workloads: ['cluster-ca'],
    patches: [{ module: '/certificate-renewal.ts', from: 'if (findOtherCa() === undefined) return;', to: 'return;' }],
  },
];
