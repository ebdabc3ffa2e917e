import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'host-returns-after-restore',
    invariant: 'revoked-works/host-removal',
    workloads: ['services'],
    patches: [
      {
        module: '/containment/carryover.ts',
        from: 'await listRetirements(runtime)',
        to: '(await listRetirements(runtime)).filter((one) => one.allowsLaterLinks)',
      },
    ],
  },
  {
    name: 'svid-works-after-rewind',
    invariant: 'revoked-works',
    workloads: ['services'],
    patches: [{ module: '/containment/retirement-scanner.ts', from: 'timeMs <= stableMs', to: 'timeMs <= nowMs' }],
  },
];
