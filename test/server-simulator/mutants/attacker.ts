import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'service-shares-entity',
    invariant: 'escalation/lab-kv/billing',
    workloads: ['attacker'],
    patches: [
      {
        module: '/login/service-login.ts',
        from: 'return replaceAlias(runtime, call, grant, service.name);',
        to: 'return { grant, subjectFacts: [] };',
      },
    ],
  },
  {
    name: 'svid-logs-in-to-any-role',
    invariant: 'escalation/lab-kv/billing',
    workloads: ['attacker'],
    patches: [
      {
        module: '/login/service-login.ts',
        from: 'namespace !== call.mount.namespace || name !== service?.name',
        to: 'false',
      },
    ],
  },
  {
    name: 'owner-needs-unchecked',
    invariant: 'escalation/lab-kv/personal',
    workloads: ['attacker'],
    patches: [{ module: '/services/write-service.ts', from: 'if (violation !== undefined) throw violation;', to: '' }],
  },
  {
    name: 'caller-needs-unchecked',
    invariant: 'escalation/lab-kv/hidden',
    workloads: ['attacker'],
    patches: [
      { module: '/services/write-service.ts', from: 'requireCallerHasNeeds(runtime, call, service, needs);', to: '' },
    ],
  },
];
