import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'operator-repeats-tenant-containment',
    invariant: 'containment/released-by-tenant',
    workloads: ['tenant-containment'],
    patches: [{ module: '/containment/contain.ts', from: ' && one.operatorLevel === operatorLevel', to: '' }],
  },
];
