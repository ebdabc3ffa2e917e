import type { Request } from 'playwright-core';

/** The paths to which the console may send a change without a precondition, by the reason that its request gives. */
const exemptPaths = {
  query:
    /^sys\/(access\/\w+|capabilities-\w+|policies\/explain|leases\/lookup)$|\/(encrypt|decrypt|rewrap|sign|verify|hmac)\/[^/]+$/,
  login:
    /^auth\/.+\/(login|auth_url|renew-self|revoke-self)(\/|$)|^sys\/(console\/session|mfa\/validate|users\/.+\/accept)$|\/(authorize|totp\/generate)$/,
  issuance: /\/(issue|try)\/|^sys\/(access-requests|wrapping\/wrap)$/,
  'unique-id': /^sys\/(leases\/(renew$|revoke($|\/))|access-requests\/|wrapping\/)|^[^/]+\/revoke$/,
  operation:
    /^sys\/(containment\/(contain|status)$|locked-users\/|unseal$)|\/people\/revoke-certificates$|\/rotate-role\//,
  // The plugin of plugins.test.ts.
  uncheckable: /^auth\/staff\/users\//,
  // The write-only user of secret-jobs.test.ts.
  unreadable: /^(kv1|kv2\/data)\/write-only\//,
  continuation: /\/(root\/sign-intermediate|intermediate\/set-signed)$/,
};

/** Reports whether a request changes nothing, names a precondition, or needs none. */
export function hasPrecondition(request: Request): boolean {
  const path = new URL(request.url()).pathname.split('/v1/')[1];
  const headers = request.headers();
  if (path === undefined || request.method() === 'GET') return true;
  if ('x-lockstep-if-state' in headers || headers['if-none-match'] === '*') return true;
  if (/^sys\/(cluster\/transfer|containment\/release)$/.test(path))
    return /"if_\w+":"\w/.test(request.postData() ?? '');
  // The CA guide ends by selecting and naming its new issuer. The forms for these paths are not exempt.
  if (/\/(config\/issuers|issuer\/[^/]+)$/.test(path) && request.frame().url().includes('#/setup/ca')) return true;
  return Object.values(exemptPaths).some((pattern) => pattern.test(path));
}
