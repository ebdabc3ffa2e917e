import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'owner-record-overrides-deny',
    invariant: 'wrongly-allowed/owner-record',
    workloads: ['owner-records'],
    patches: [{ module: '/services/ownership.ts', from: 'if (denied === undefined) return;', to: 'return;' }],
  },
  {
    name: 'owner-record-omitted-from-graph',
    invariant: 'who-can/owner-record',
    workloads: ['owner-records'],
    patches: [{ module: '/inventory/grants.ts', from: 'yield* iterateOwnerGrants(runtime, scope);', to: '' }],
  },
];
