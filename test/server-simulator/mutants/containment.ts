import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'containment-spares-handovers',
    invariant: 'containment-block/containment',
    workloads: ['containment'],
    patches: [
      {
        module: '/containment/contain.ts',
        from: 'sinceSeconds === undefined ? 0 :',
        to: 'sinceSeconds === undefined ? blockedMs :',
      },
    ],
  },
  {
    name: 'offboarding-spares-nothing',
    invariant: 'containment/revokes-spared',
    workloads: ['containment'],
    patches: [{ module: '/containment/contain.ts', from: 'Math.max(0, blockedMs - 1000 * sinceSeconds)', to: '0' }],
  },
  {
    name: 'scan-skips-certificates',
    invariant: 'containment-revoke/certificate',
    workloads: ['containment'],
    patches: [
      {
        module: '/containment/credential-tally.ts',
        from: 'links.length === 0 && !isOwn',
        to: "credential.kind === 'certificate' || (links.length === 0 && !isOwn)",
      },
    ],
  },
  {
    name: 'scan-never-ends',
    invariant: 'containment-revoke/never-ends',
    workloads: ['containment'],
    patches: [
      {
        module: '/containment/scanner.ts',
        from: 'const isFinished = ending.total === 0',
        to: 'const isFinished = scan.scannedMs === 0 && ending.total === 0',
      },
    ],
  },
  {
    name: 'release-keeps-block',
    invariant: 'containment/blocks-other',
    workloads: ['containment'],
    patches: [{ module: '/containment/release.ts', from: 'logTimeMs: getLogTimeMs(call)', to: 'logTimeMs: 2 ** 46' }],
  },
  {
    name: 'restore-drops-containments',
    invariant: 'containment-block',
    workloads: ['containment'],
    patches: [{ module: '/containment/carryover.ts', from: '(await listContainments(runtime))', to: '[]' }],
  },
  {
    name: 'contained-before-leases-end',
    invariant: 'containment-revoke/lease',
    workloads: ['database'],
    patches: [
      { module: '/containment/scanner.ts', from: 'ending.total === 0', to: 'ending.total === ending.counts.leases' },
    ],
  },
  {
    name: 'failback-keeps-blocked-certificate',
    invariant: 'containment-revoke/failback',
    workloads: ['containment'],
    patches: [
      {
        module: '/failback/failback-routes.ts',
        from: '[record, ...buildRevocation(runtime, record, nowMs)]',
        to: '[record]',
      },
    ],
  },
  {
    name: 'status-omits-reads',
    invariant: 'containment-report/replace',
    workloads: ['containment'],
    patches: [{ module: '/containment/exposures.ts', from: '!use.isMissing && ', to: "use.capability !== 'read' && " }],
  },
];
