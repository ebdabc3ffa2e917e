import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'moved-approle-replaced',
    invariant: 'move-back-fails',
    workloads: ['changes'],
    patches: [{ module: '/services/host-groups.ts', from: 'mount !== appRoleMount &&', to: 'false &&' }],
  },
  {
    name: 'moved-spiffe-role-deleted',
    invariant: 'move-back-fails',
    workloads: ['changes'],
    patches: [
      {
        module: '/services/host-groups.ts',
        from: 'if (mount === undefined) return [];',
        to: 'if (mount !== spiffeMount) return [];',
      },
    ],
  },
  {
    name: 'impact-ignores-host-group',
    invariant: 'impact/unnamed-service',
    workloads: ['changes'],
    patches: [{ module: '/services/edges.ts', from: 'if (minter !== from)', to: 'if (false)' }],
  },
  {
    name: 'move-without-warning',
    invariant: 'impact/silent-move',
    workloads: ['changes'],
    patches: [
      {
        module: '/inventory/mount-dependents.ts',
        from: 'if (all.length === 0) return undefined;',
        to: 'return undefined;',
      },
    ],
  },
];
