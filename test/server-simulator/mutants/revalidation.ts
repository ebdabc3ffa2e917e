import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'revalidation-ignores-tag',
    invariant: 'revalidation/stale',
    workloads: ['revalidation'],
    patches: [
      { module: '/revalidation/revalidate.ts', from: 'validator?.etag !== etag', to: 'validator === undefined' },
    ],
  },
];
