import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'graph-omits-svids',
    invariant: 'who-can/missing',
    workloads: ['attacker'],
    patches: [
      { module: '/graph/engine-edges.ts', from: 'yield* iterateTrustEdges(context, mount, role, to);', to: '' },
    ],
  },
  {
    name: 'graph-omits-invitations',
    invariant: 'who-can/missing',
    workloads: ['access-chains'],
    patches: [{ module: '/services/invitation-edges.ts', from: "if (to.kind === 'host-group')", to: 'if (false)' }],
  },
  {
    name: 'graph-ignores-spellings',
    invariant: 'who-can/missing',
    workloads: ['access-chains'],
    patches: [{ module: '/reports/request-rules.ts', from: 'yield variant;', to: 'continue;' }],
  },
  {
    name: 'graph-omits-child-tokens-of-roles',
    invariant: 'who-can/missing',
    workloads: ['access-chains'],
    patches: [{ module: '/reports/chain-steps.ts', from: "if (kind === 'token-role' &&", to: 'if (false &&' }],
  },
  {
    name: 'graph-omits-first-logins',
    invariant: 'who-can/missing',
    workloads: ['access-chains'],
    patches: [
      { module: '/reports/login-templates.ts', from: 'return isOpen ? chosenValue : part;', to: 'return part;' },
    ],
  },
  {
    name: 'graph-ignores-reserved-roles',
    invariant: 'who-can/false-chain',
    workloads: ['access-chains'],
    patches: [{ module: '/reports/request-rules.ts', from: ' || isReserved(context, access, path)', to: '' }],
  },
  {
    name: 'unused-ignores-services',
    invariant: 'advice-breaks-service/unused',
    workloads: ['access-chains'],
    patches: [
      {
        module: '/reports/last-uses.ts',
        from: 'for (const path of objects) needed.add(scope.path + path);',
        to: 'if (objects.length > 0) continue;',
      },
    ],
  },
  {
    name: 'tighten-ignores-services',
    invariant: 'advice-breaks-service/tighten',
    workloads: ['access-chains'],
    patches: [
      {
        module: '/reports/dependents.ts',
        from: 'if (capability === undefined) continue;',
        to: "if (capability !== 'update') continue;",
      },
    ],
  },
];
