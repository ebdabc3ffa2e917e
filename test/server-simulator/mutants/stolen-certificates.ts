import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'certificate-carries-no-links',
    invariant: 'containment-block/certificate-containment',
    workloads: ['stolen-certificates'],
    patches: [{ module: '/certificates/leaf.ts', from: ', ...leaf.linkExtensions]', to: ']' }],
  },
  {
    name: 'login-ignores-issuers',
    invariant: 'containment-block/certificate-containment',
    workloads: ['stolen-certificates'],
    patches: [{ module: '/cert/log-in.ts', from: 'issuers: verdict.issuers', to: 'issuers: []' }],
  },
];
