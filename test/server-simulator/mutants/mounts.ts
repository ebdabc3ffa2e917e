import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'independent-writes-conflict',
    invariant: 'error/contended',
    workloads: ['mounts'],
    patches: [
      { module: '/src/mount-expectation.ts', from: 'return hasRoom &&', to: 'return false &&' },
      { module: '/conflict-retrier.ts', from: "conflict === undefined || !('key' in conflict)", to: 'true' },
    ],
  },
  {
    name: 'new-mount-reuses-storage',
    invariant: 'mount/inherited-data',
    workloads: ['mounts'],
    patches: [
      { module: '/change-mounts.ts', from: "call.random(12).toString('hex')", to: "path.replaceAll('/', '-')" },
    ],
  },
  {
    name: 'moved-mount-keeps-leases',
    invariant: 'revoked-works/mount-moved',
    workloads: ['mounts'],
    patches: [{ module: '/sweep-moved.ts', from: 'prefix: moved.movedFrom', to: 'prefix: moved.path' }],
  },
];
