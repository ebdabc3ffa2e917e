import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'containment-spares-handovers',
    invariant: 'revoked-works/containment',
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
    name: 'status-omits-reads',
    invariant: 'containment/omits-read',
    workloads: ['containment'],
    patches: [
      {
        module: '/containment/item-finder.ts',
        from: 'await this.#addUses(caller, isCertain);',
        to: 'if (isDirect) await this.#addUses(caller, isCertain);',
      },
    ],
  },
  {
    name: 'scan-skips-certificates',
    invariant: 'containment/keeps-certificate',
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
    invariant: 'containment/never-ends',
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
    name: 'resolved-with-open-items',
    invariant: 'containment/resolved',
    workloads: ['containment'],
    patches: [
      { module: '/containment/status.ts', from: 'Object.values(lists).every(', to: 'Object.values(lists).some(' },
    ],
  },
  {
    name: 'release-keeps-block',
    invariant: 'containment/blocks-other',
    workloads: ['containment'],
    patches: [{ module: '/containment/remedies.ts', from: 'logTimeMs: getLogTimeMs(call)', to: 'logTimeMs: 2 ** 46' }],
  },
];
