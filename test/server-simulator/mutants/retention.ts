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
  {
    name: 'retirement-never-expires',
    invariant: 'left-behind/retirement',
    workloads: ['services'],
    patches: [{ module: '/containment/retirement-scanner.ts', from: 'timeMs <= stableMs', to: 'false' }],
  },
  {
    name: 'service-certificate-stays',
    invariant: 'left-behind/service-certificate',
    workloads: ['services'],
    patches: [{ module: '/certificates/issue-certificate.ts', from: "!fact.role.startsWith('service-')", to: 'true' }],
  },
];
