import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'report-omits-hosts',
    invariant: 'who-can/missing',
    workloads: ['attacker'],
    patches: [{ module: '/reports/steps.ts', from: 'if (openTo !== undefined)', to: 'if (false)' }],
  },
  {
    name: 'report-omits-invitations',
    invariant: 'who-can/missing',
    workloads: ['indirect-access'],
    patches: [{ module: '/reports/steps.ts', from: 'return [invitation, ', to: 'return [' }],
  },
  {
    name: 'report-ignores-spellings',
    invariant: 'who-can/missing',
    workloads: ['indirect-access'],
    patches: [{ module: '/reports/request-rules.ts', from: 'yield variant;', to: 'continue;' }],
  },
  {
    name: 'outdated-ignores-host-reports',
    invariant: 'outdated/reported-version',
    workloads: ['indirect-access'],
    patches: [{ module: '/reports/path-report.ts', from: 'report.retained ?? []', to: '[]' }],
  },
  {
    name: 'report-omits-first-logins',
    invariant: 'who-can/missing',
    workloads: ['indirect-access'],
    patches: [
      { module: '/reports/login-templates.ts', from: 'return isOpen ? chosenValue : part;', to: 'return part;' },
    ],
  },
  {
    name: 'report-skips-the-acl',
    invariant: 'who-can/false-step',
    workloads: ['indirect-access'],
    patches: [{ module: '/reports/request-rules.ts', from: 'if (step.openTo !== undefined) return', to: 'return' }],
  },
  {
    name: 'unused-ignores-services',
    invariant: 'advice-breaks-service/unused',
    workloads: ['indirect-access'],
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
    workloads: ['indirect-access'],
    patches: [
      {
        module: '/reports/dependents.ts',
        from: 'if (capability === undefined) continue;',
        to: "if (capability !== 'update') continue;",
      },
    ],
  },
];
