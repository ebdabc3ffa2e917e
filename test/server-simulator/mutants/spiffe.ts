import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'expired-svid-logs-in',
    invariant: 'svid/accepted',
    workloads: ['spiffe'],
    patches: [{ module: '/spiffe/jwt-svid.ts', from: 'nowMs >= 1000 * exp', to: 'false' }],
  },
  {
    name: 'rotation-drops-issuer',
    invariant: 'svid/untrusted',
    workloads: ['spiffe'],
    patches: [{ module: '/engine-spiffe/src/rotation.ts', from: 'retired: [...retired, active]', to: 'retired' }],
  },
  {
    name: 'issuers-never-rotate',
    invariant: 'svid/stops',
    workloads: ['spiffe'],
    patches: [{ module: '/engine-spiffe/src/rotation.ts', from: 'dueMs: Math.min(...times)', to: 'dueMs: 2 ** 46' }],
  },
];
