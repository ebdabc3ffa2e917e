import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'emptied-host-group-stays',
    invariant: 'left-behind',
    workloads: ['services'],
    patches: [{ module: '/remove-host.ts', from: 'countGroupHosts(call.state, group) > 0', to: 'true' }],
  },
  {
    name: 'disabled-mount-keeps-data',
    invariant: 'left-behind/mount',
    workloads: ['mounts'],
    patches: [{ module: '/sweep-mounts.ts', from: '[...dropped, ...purged]', to: 'purged' }],
  },
  {
    name: 'secret-id-keeps-index',
    invariant: 'left-behind/in-mount',
    workloads: ['deletions'],
    patches: [{ module: '/approle/apply.ts', from: 'state.delete(accessorIndexKey(uid, accessor))', to: '' }],
  },
];
