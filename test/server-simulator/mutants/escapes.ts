import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'ended-token-has-no-caller',
    invariant: 'containment-report',
    workloads: ['escapes'],
    patches: [
      { module: '/inventory/ended-principals.ts', from: 'readStampMs(salt, accessor, caller.id)', to: 'undefined' },
    ],
  },
  {
    name: 'other-entity-is-not-listed',
    invariant: 'containment-report/review',
    workloads: ['escapes'],
    patches: [{ module: '/containment/exposures.ts', from: 'listing.subjects.size > 0', to: 'false' }],
  },
  {
    name: 'descendants-without-entity-are-not-listed',
    invariant: 'containment-report',
    workloads: ['escapes'],
    patches: [{ module: '/containment/linked-callers.ts', from: '(series !== undefined && ', to: '(false && ' }],
  },
  {
    name: 'former-entity-of-secret-id-is-not-listed',
    invariant: 'containment-report',
    workloads: ['escapes'],
    patches: [{ module: '/containment/linked-callers.ts', from: 'yield caller.entityId;', to: 'continue;' }],
  },
  {
    name: 'svids-are-not-listed',
    invariant: 'containment-report',
    workloads: ['escapes'],
    patches: [{ module: '/containment/exposures.ts', from: 'if (ttlSeconds === 0) return', to: 'return' }],
  },
  {
    name: 'intercepted-host-stays-invited',
    invariant: 'escape/hidden-host',
    workloads: ['escapes'],
    patches: [{ module: '/hosts/read-hosts.ts', from: "return 'unreported';", to: "return 'invited';" }],
  },
];
