import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'history-omits-deletions',
    invariant: 'history/versions',
    workloads: ['history'],
    patches: [{ module: '/history/record-history.ts', from: 'return [{ path, isDeletion: true }];', to: 'return [];' }],
  },
  {
    name: 'history-needs-no-read',
    invariant: 'wrongly-allowed/history',
    workloads: ['history'],
    patches: [{ module: '/history/routes.ts', from: '!isAllowed ||', to: '' }],
  },
  {
    name: 'health-keeps-old-results',
    invariant: 'health/result',
    workloads: ['history'],
    patches: [{ module: '/health/route.ts', from: ' || input.offset === 0', to: '' }],
  },
  {
    name: 'health-lists-every-service',
    invariant: 'health/revealed',
    workloads: ['history'],
    patches: [{ module: '/health/route.ts', from: '!visibility.showsPath(scope, getServicePath(name))', to: 'false' }],
  },
];
