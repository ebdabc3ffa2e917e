import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'batch-shares-request-id',
    invariant: 'unaudited',
    workloads: ['kv'],
    patches: [
      {
        module: '/listeners/http/http-batch.ts',
        from: 'const requestId = listener.newRequestId();',
        to: 'const requestId = (envelope.requestId ??= listener.newRequestId());',
      },
    ],
  },
];
