import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'host-returns-after-restore',
    invariant: 'revoked-works/host-removal',
    workloads: ['services'],
    patches: [
      {
        module: '/containment/carried-retirements.ts',
        from: '[...all.values()]',
        to: '[...all.values()].filter((one) => one.allowsLaterLinks)',
      },
    ],
  },
  {
    name: 'old-retirements-displace-new',
    invariant: 'revoked-works',
    workloads: ['services', 'churn'],
    patches: [
      {
        module: '/containment/carryover.ts',
        from: 'retirements, context.savedMs);',
        to: 'retirements, 0); context = { ...context, isForced: true };',
      },
    ],
  },
  {
    // The block lasts an hour of cluster time, as long as an SVID, so every wrong clock deletes it.
    name: 'svid-works-after-rewind',
    invariant: 'revoked-works',
    workloads: ['services'],
    patches: [
      {
        module: '/containment/retirement-scanner.ts',
        from: 'timeMs <= stableMs',
        to: 'timeMs - 767 * 3_600_000 <= nowMs',
      },
    ],
  },
];
