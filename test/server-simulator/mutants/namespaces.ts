import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'token-leaves-namespace',
    invariant: 'tenant/isolation',
    workloads: ['namespaces'],
    patches: [{ module: '/request/authenticate.ts', from: 'if (!isWithin(scope, home.id))', to: 'if (false)' }],
  },
  {
    name: 'tenant-removes-lock',
    invariant: 'tenant/lock-removed',
    workloads: ['namespaces'],
    patches: [
      { module: '/lock-routes.ts', from: 'return grantor !== undefined &&', to: 'return grantor !== undefined ||' },
    ],
  },
  {
    name: 'quota-omits-descendants',
    invariant: 'quota/namespace',
    workloads: ['namespaces'],
    patches: [{ module: '/namespace-usage.ts', from: '...(readNamespace(state, id)?.ancestorIds ?? []), ', to: '' }],
  },
  {
    name: 'parent-deleted-first',
    invariant: 'tenant/deleted-with-children',
    workloads: ['namespaces'],
    patches: [
      { module: '/namespaces/deletion.ts', from: 'call.state.get(childNameCountKey(id)) !== undefined', to: 'false' },
    ],
  },
];
