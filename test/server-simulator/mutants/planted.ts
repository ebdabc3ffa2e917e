// The author of these bugs had not seen the workloads.
import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'token-renewal-uses-larger-explicit-maximum',
    invariant: 'lifetime/too-long/token',
    workloads: ['lifetimes'],
    patches: [{ module: '/auth/src/token/renew-token.ts', from: 'Math.min(...maxima)', to: 'Math.max(...maxima)' }],
  },
  {
    name: 'templated-acl-survives-identity-change',
    invariant: 'wrongly-allowed/template',
    workloads: ['identity'],
    patches: [
      {
        module: '/server/src/request/caller-acl.ts',
        from: '[...versions, ...(usesAliases ? readAliasVersions() : [])].join();',
        to: '[versions.length, ...(usesAliases ? readAliasVersions() : [])].join();',
      },
    ],
  },
  {
    name: 'moved-alias-stays-linked-to-old-entity',
    invariant: 'wrongly-denied/moved-alias',
    workloads: ['identity'],
    patches: [
      {
        module: '/auth/src/identity/apply.ts',
        from: 'if (before.ownerId !== stored.ownerId) unlinkFromOwner(state, before);',
        to: 'if (before.isGroupAlias && before.ownerId !== stored.ownerId) unlinkFromOwner(state, before);',
      },
    ],
  },
  {
    name: 'replaced-role-id-still-logs-in',
    invariant: 'wrongly-allowed/secret-id/former-role',
    workloads: ['logins'],
    patches: [
      {
        module: '/auth/src/approle/apply.ts',
        from: 'if (before !== undefined) state.delete(roleIdIndexKey(appRoleCodec.decode(before).roleIdHash));',
        to: 'if (before !== undefined) state.delete(roleIdIndexKey(role.roleIdHash));',
      },
    ],
  },
  {
    name: 'kv-patch-skips-required-cas',
    invariant: 'rule/kv',
    workloads: ['kv'],
    patches: [
      {
        module: '/engine-kv/src/write-secret.ts',
        from: '  requireCas(call,',
        to: "  if (operation !== 'patch' || options['cas'] !== undefined) requireCas(call,",
      },
    ],
  },
  {
    name: 'transit-encrypts-below-minimum-version',
    invariant: 'rule/transit',
    workloads: ['transit'],
    patches: [
      {
        module: '/engine-transit/src/usable-key.ts',
        from: 'if (number < settings.minEncryptionVersion) return',
        to: 'if (number < settings.minDecryptionVersion) return',
      },
    ],
  },
  {
    name: 'role-ttl-exceeds-pki-mount-maximum',
    invariant: 'lifetime/too-long/pki',
    workloads: ['lifetimes'],
    patches: [
      {
        module: '/engine-pki/src/certificates/validity.ts',
        from: 'capTtl(role.max_ttl, call.mount.maxLeaseTtlSeconds)',
        to: 'role.max_ttl || call.mount.maxLeaseTtlSeconds',
      },
    ],
  },
  {
    name: 'reused-refresh-token-keeps-grant',
    invariant: 'wrongly-allowed/oidc/access-after-replay',
    workloads: ['oidc-provider'],
    patches: [
      {
        module: '/auth/src/identity/provider/token-route.ts',
        from: "endGrant(grant, createOAuthError('invalid_grant', 'the refresh token was",
        to: "refuseTokenRequest(createOAuthError('invalid_grant', 'the refresh token was",
      },
    ],
  },
  {
    name: 'namespace-lock-omits-descendants',
    invariant: 'tenant/lock-ignored',
    workloads: ['namespaces'],
    patches: [
      {
        module: '/server/src/request/scope.ts',
        from: '(ignoresOwnLock && id === scope.id) ||',
        to: 'ignoresOwnLock || id !== scope.id ||',
      },
    ],
  },
  {
    name: 'repeated-containment-keeps-sparing-credentials',
    invariant: 'containment-block/containment',
    workloads: ['containment'],
    patches: [
      {
        module: '/auth/src/token/containment/apply.ts',
        from: 'Math.min(known.sparedUntilMs, fact.sparedUntilMs)',
        to: 'known.sparedUntilMs',
      },
    ],
  },
];
