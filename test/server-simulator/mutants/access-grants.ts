import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'access-grant-self-approval',
    invariant: 'wrongly-allowed/access-grant/own-approval',
    workloads: ['access-grants'],
    patches: [
      {
        module: '/access-grants/party.ts',
        from: 'own.includes(request.entityId) || isLinked(request.links, own) || isLinked(getTokenLinks(token), theirs)',
        to: 'false',
      },
    ],
  },
  {
    name: 'access-grant-link-unchecked',
    invariant: 'access-grant/works-after',
    workloads: ['access-grants'],
    patches: [
      { module: '/request/authenticate.ts', from: 'hasEndedAccessGrant(runtime, token.links, nowMs)', to: 'false' },
    ],
  },
  {
    name: 'access-grant-revived-by-membership',
    invariant: 'access-grant/works-after/membership',
    workloads: ['access-grants'],
    patches: [{ module: '/request/access-grants/access-grants.ts', from: 'member) > version', to: 'member) < 0' }],
  },
  {
    name: 'access-grant-survives-rollback',
    invariant: 'access-grant/works-after',
    workloads: ['access-grants'],
    patches: [
      { module: '/request/access-grants/access-grants.ts', from: 'version <= runtime.rollback.version', to: 'false' },
    ],
  },
  {
    name: 'access-grant-ttl-uncapped',
    invariant: 'access-grant/outlasted',
    workloads: ['access-grants'],
    patches: [{ module: '/access-grant-links.ts', from: 'return capped;', to: 'return seconds;' }],
  },
  {
    name: 'access-grant-not-revoked',
    invariant: 'access-grant/not-revoked',
    workloads: ['access-grants'],
    patches: [{ module: '/access-grants/leader-tasks.ts', from: 'keysById.get(id) ?? []', to: '[]' }],
  },
  {
    name: 'access-grant-aws-credentials',
    invariant: 'wrongly-allowed/access-grant/unlisted-credential',
    workloads: ['access-grants'],
    patches: [{ module: '/3-admit/standing-access.ts', from: "isExempt ? undefined : 'aws'", to: 'undefined' }],
  },
  {
    name: 'access-grant-unlisted-credential',
    invariant: 'wrongly-allowed/access-grant/unlisted-credential',
    workloads: ['access-grants'],
    patches: [{ module: '/3-admit/standing-access.ts', from: 'allowedKinds.has(kind)', to: 'true' }],
  },
  {
    name: 'access-grant-equivalent-path-unlinked',
    invariant: 'wrongly-allowed/access-grant/lifted-denial',
    workloads: ['access-grants'],
    patches: [{ module: '/used-access-grants.ts', from: '...listEquivalentPathRules(combined, target),', to: '' }],
  },
  {
    name: 'access-grant-without-mfa',
    invariant: 'wrongly-allowed/access-grant/without-mfa',
    workloads: ['access-grants'],
    patches: [{ module: '/request/access-grants/access-grants.ts', from: 'unsatisfied.length === 0', to: 'true' }],
  },
];
