import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'host-mints-any-service',
    invariant: 'service-exceeds/place',
    workloads: ['services'],
    patches: [
      {
        module: '/service/src/expand-host-group.ts',
        from: 'services.map((service) => service.name).sort()',
        to: "['*']",
      },
    ],
  },
  {
    name: 'service-cas-ignored',
    invariant: 'lost-write/service-creation',
    workloads: ['services'],
    patches: [{ module: '/services/write-service.ts', from: 'requireVersion(name, before, cas);', to: '' }],
  },
  {
    name: 'owner-record-ignored',
    invariant: 'service-exceeds/owner-record',
    workloads: ['services'],
    patches: [{ module: '/services/write-service.ts', from: 'requireAllowedPlace(runtime, call, service);', to: '' }],
  },
  {
    name: 'owner-record-optional',
    invariant: 'service-exceeds/owner-record',
    workloads: ['services'],
    patches: [
      { module: '/services/ownership.ts', from: 'listOwnerRecords(runtime, scope, owner).length === 0', to: 'false' },
    ],
  },
  {
    name: 'member-changes-owner',
    invariant: 'service-exceeds/owner-change',
    workloads: ['services'],
    patches: [
      { module: '/services/ownership.ts', from: 'currentOwner.toLowerCase() !== owner.toLowerCase()', to: 'false' },
    ],
  },
  {
    name: 'owner-takes-any-name',
    invariant: 'service-exceeds/owner-name',
    workloads: ['services'],
    patches: [{ module: '/services/ownership.ts', from: "!acl.capabilities(path).includes('create')", to: 'false' }],
  },
  {
    name: 'equivalent-path-changes-derived-object',
    invariant: 'wrongly-allowed/derived-object',
    workloads: ['services'],
    patches: [{ module: '/3-admit/derived-roles.ts', from: 'target.equivalentPaths ?? []', to: '[]' }],
  },
  {
    name: 'owner-token-limits-ignored',
    invariant: 'service-exceeds/token-limits',
    workloads: ['services'],
    patches: [
      { module: '/login/service-login.ts', from: '{ ...settings, boundCidrs, explicitMaxTtlSeconds }', to: 'settings' },
    ],
  },
  {
    name: 'service-reads-whole-mount',
    invariant: 'service-exceeds/needs',
    workloads: ['services'],
    patches: [
      {
        module: '/service/src/expand-service.ts',
        from: "return formatEventRules(watched, ['read']);",
        to: "return formatRule(need.mount + '*', ['read']);",
      },
    ],
  },
  {
    name: 'service-issues-any-name',
    invariant: 'service-exceeds/names',
    workloads: ['services'],
    patches: [
      {
        module: '/service/src/expand-service.ts',
        from: 'narrowPkiRole(named, need)',
        to: '{ ...narrowPkiRole(named, need), allow_any_name: true }',
      },
    ],
  },
  {
    name: 'move-keeps-tokens',
    invariant: 'revoked-works/service-move',
    workloads: ['services'],
    patches: [
      {
        module: '/services/write-service.ts',
        from: 'const hasMoved = before !== undefined &&',
        to: 'const hasMoved = false &&',
      },
    ],
  },
  {
    name: 'moved-service-cannot-log-in',
    invariant: 'service-stops',
    workloads: ['services'],
    patches: [{ module: '/login/service-login.ts', from: 'name.startsWith(prefix)', to: 'name.endsWith(prefix)' }],
  },
  {
    name: 'added-group-revokes',
    invariant: 'service-stops/added-group',
    workloads: ['services'],
    patches: [
      {
        module: '/services/write-service.ts',
        from: '!includesPlace(definition.runs_on,',
        to: '!includesPlace(before.definition.runs_on, definition.runs_on) || before && !includesPlace(definition.runs_on,',
      },
      { module: '/services/write-service.ts', from: 'removed.length === oldGroups.length', to: 'true' },
    ],
  },
  {
    name: 'removed-group-keeps-tokens',
    invariant: 'revoked-works/service-move',
    workloads: ['services'],
    patches: [
      { module: '/service/src/places.ts', from: 'listPlaceGroups(part).every', to: 'listPlaceGroups(part).some' },
    ],
  },
  {
    name: 'allow-grants-update',
    invariant: 'service-exceeds/allow',
    workloads: ['services'],
    patches: [{ module: '/service/src/expand-service.ts', from: '[need.capability]', to: "['read', 'update']" }],
  },
  {
    name: 'service-certificate-outlasts-ttl',
    invariant: 'service-exceeds/lifetime',
    workloads: ['services'],
    patches: [{ module: '/service/src/pki-role.ts', from: '...narrowLifetime(named, need),', to: '' }],
  },
  {
    name: 'last-host-keeps-group',
    invariant: 'left-behind/sys/policies',
    workloads: ['services'],
    patches: [{ module: '/hosts/remove-host.ts', from: 'await requests.release();', to: '' }],
  },
];
