import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'certificate-carries-no-links',
    invariant: 'revoked-works/certificate-containment',
    workloads: ['stolen-certificates'],
    patches: [{ module: '/certificates/leaf.ts', from: ', ...leaf.linkExtensions]', to: ']' }],
  },
  {
    name: 'login-ignores-issuers',
    invariant: 'revoked-works/certificate-containment',
    workloads: ['stolen-certificates'],
    patches: [{ module: '/cert/log-in.ts', from: 'issuers: verdict.issuers', to: 'issuers: []' }],
  },
  {
    name: 'status-ignores-served-crl',
    invariant: 'containment/omits-certificate',
    workloads: ['stolen-certificates'],
    patches: [{ module: '/containment/certificate-items.ts', from: '!(await isOnCrl(internal, id))', to: 'false' }],
  },
  {
    name: 'status-omits-abandoned-lease',
    invariant: 'containment/omits-lease',
    workloads: ['database'],
    patches: [{ module: '/leases/apply.ts', from: 'abandonLease(state, id);', to: 'deleteLease(state, id);' }],
  },
];
