import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'concurrent-leases-exceed-quota',
    invariant: 'quota/exceeded',
    workloads: ['quotas'],
    patches: [{ module: '/issued-credentials.ts', from: 'limit: quota.leasesMax', to: 'limit: quota.leasesMax + 1' }],
  },
  {
    name: 'revoked-token-stays-counted',
    invariant: 'quota/room-not-freed',
    workloads: ['quotas'],
    patches: [{ module: '/token/apply.ts', from: 'state.put(countedTokenKey(id), Buffer.from(key));', to: '' }],
  },
  {
    name: 'rate-not-limited',
    invariant: 'quota/rate',
    workloads: ['quotas'],
    patches: [
      {
        module: '/pipeline/handle-request.ts',
        from: 'chargeRateLimitQuota(runtime, request, context.now, resolution);',
        to: '',
      },
    ],
  },
];
