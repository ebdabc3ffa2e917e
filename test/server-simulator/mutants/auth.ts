import type { ServerMutant } from '../mutant.ts';

type Row = readonly [name: string, workload: string, invariant: string, module: string, from: string, to: string];

// biome-ignore format: a table, one row for each mutant
const rows: readonly Row[] = [
  ['child-token-is-orphan', 'tokens', 'wrongly-allowed/token/ancestor', '/create-token.ts', 'if (isOrphan)', 'if (true)'],
  ['renewal-ignores-age', 'tokens', 'wrongly-allowed/token/renewal', '/renew-token.ts', 'call.now - token.createdMs', '0'],
  ['renewal-not-stored', 'tokens', 'wrongly-allowed/token/expired', '/token/apply.ts', '{ ...record, ...renewed }', 'record'],
  ['renewal-never-extends', 'tokens', 'wrongly-denied/token', '/renew-token.ts', 'call.now + ttl.seconds * 1000', 'Math.min(token.expiresMs, call.now + ttl.seconds * 1000)'],
  ['renewal-ignores-role', 'tokens', 'wrongly-allowed/token/former-role', '/renew-token.ts', 'policies.length > 0', 'false'],
  ['renewal-is-halved', 'lifetimes', 'lifetime/too-short', '/renew-token.ts', 'Math.min(...maxima)', 'Math.min(...maxima) / 2'],
  ['child-gains-policy', 'tokens', 'wrongly-allowed/token/forbidden', '/token-policies.ts', 'requested.every(', 'requested.some('],
  ['cubbyhole-keeps-deleted', 'tokens', 'lost-write/cubbyhole', '/cubbyhole/engine.ts', 'state.delete(cubbyholePrefix(fact.tokenId) + fact.path);', ''],
  ['rewrap-keeps-token', 'wrapping', 'wrongly-allowed/wrapping/used-up', '/wrapping-routes.ts', '...unwrap(response),', '...unwrap(response), facts: [],'],
  ['secret-id-use-races', 'logins', 'wrongly-allowed/secret-id/used-up', '/approle/log-in.ts', 'reply: {},', "reply: {}, ignoresConflicts: 'mutant',"],
  ['wrapping-lasts-longer', 'wrapping', 'wrongly-allowed/wrapping/expired', '/token/apply.ts', '...fact, renewedMs: 0,', '...fact, expiresMs: fact.expiresMs + 1e3 * fact.ttlSeconds, renewedMs: 0,'],
  ['lockout-starts-late', 'logins', 'wrongly-allowed/password/locked', '/lockout/failures.ts', 'count >= threshold', 'count > threshold'],
  ['jwt-audience-ignored', 'logins', 'wrongly-allowed/jwt/aud', '/jwt/log-in.ts', 'requireAudience(claims, role.boundAudiences);', ''],
  ['passcode-works-twice', 'logins', 'wrongly-allowed/mfa', '/check-passcodes.ts', 'isUsed && !attempt.isRetry', 'false'],
  ['nested-groups-ignored', 'identity', 'wrongly-denied', '/read-identity.ts', 'pending.push(group.id);', ''],
  ['report-adds-templates', 'identity', 'access-report/adds', '/who-can.ts', 'const hasIdentity =', 'const hasIdentity = false &&'],
  ['oidc-rotation-keeps-key', 'oidc-keys', 'oidc-key-stops-rotating', '/oidc/signing-keys.ts', 'all || version === signing', 'all'],
  ['retired-key-unpublished', 'oidc-keys', 'jwt/key-not-published', '/oidc/signing-keys.ts', 'verificationSeconds * 1000', '0'],
  ['oidc-code-works-twice', 'oidc-provider', 'wrongly-allowed/oidc-code/used-up', '/token-route.ts', 'if (isRedeemed(grant))', 'if (false)'],
  ['refresh-has-no-grace', 'oidc-provider', 'wrongly-denied/oidc/repeat', '/token-route.ts', 'call.now < graceEndMs', 'false'],
  ['refresh-grace-never-ends', 'oidc-provider', 'wrongly-allowed/oidc/late-repeat', '/token-route.ts', 'call.now < graceEndMs', 'true'],
  ['use-needs-capability', 'tokens', 'wrongly-allowed/token', '/decide-and-commit.ts', 'route.isPublic ? undefined', "route.isPublic || route.policyCheck !== 'capability' ? undefined"],
  ['repeated-refresh-issues-tokens', 'oidc-provider', 'oidc/repeat-differs', '/token-route.ts', 'if (!isUsed)', 'if (true)'],
  ['pkce-ignored', 'oidc-provider', 'wrongly-allowed/oidc/code_verifier', '/token-route.ts', 'hashCredential(verifier) !== grant.verifierHash', 'false'],
  ['setting-not-reset', 'auth-settings', 'lost-write/auth-settings', '/role-settings.ts', '[names[0]]: getDefaultValue(names[0]),', ''],
  ['bind-password-returned', 'auth-settings', 'password-revealed', '/ldap/config.ts', 'binddn: config.bindDn', 'binddn: config.bindPassword'],
  ['introspection-ignores-audience', 'oidc-keys', 'jwt/introspection', '/oidc/token-routes.ts', "input.client_id === ''", 'true'],
  ['token-lacks-default-policy', 'tokens', 'token-policies', '/token-policies.ts', '!request.wantsDefault', 'true'],
  ['wrapping-loses-values', 'wrapping', 'wrapping/wrong-value', '/wrapping-routes.ts', 'data: fields.values', 'data: { value: 1 }'],
  ['lookup-returns-values', 'wrapping', 'wrapping/value-revealed', '/wrapping-routes.ts', 'creation_ttl: found.ttlSeconds,', '$& ...unwrap(response).reply,'],
];

export const mutants: readonly ServerMutant[] = [
  ...rows.map(([name, workload, invariant, module, from, to]) => {
    return { name, invariant, workloads: [workload], patches: [{ module, from, to }] };
  }),
  // Issue 74: a deferral overwrites a newer time, and the early run then sets no timer.
  {
    name: 'lost-timer',
    invariant: 'oidc-timer/lost',
    workloads: ['oidc-keys'],
    patches: [
      { module: '/job-recorder.ts', from: '[this.timerUnchanged]', to: '[]' },
      { module: '/timer-runner.ts', from: 'dueMs > run.now', to: 'false' },
    ],
  },
];
