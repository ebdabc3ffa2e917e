import type { AdminResponse } from '@lockstep/dev-cluster/admin-call';
import type { ApiRequest } from './scenario.ts';

/** A request that Lockstep deliberately accepts although OpenBao rejects it. */
interface Exception {
  readonly appliesTo: (request: ApiRequest) => boolean;
  readonly openBaoError: RegExp;
  readonly reason: string;
}

/**
 * Accepted differences from OpenBao. An entry must not grant access that an operator has denied, and must be listed in
 * docs/reference/compatibility.md.
 */
const exceptions: readonly Exception[] = [
  {
    appliesTo: ({ path }) => path === 'auth/token/revoke-orphan',
    openBaoError: /token to revoke not found/,
    reason: 'revoking a revoked token succeeds, so that a revocation can be retried',
  },
  {
    // Only the namespace scenarios set headers here. Their probes fail if Lockstep did revoke the token.
    appliesTo: ({ path, headers }) => path.endsWith('auth/token/revoke') && headers !== undefined,
    openBaoError: /permission denied/,
    reason: "another tenant's token is treated as unknown, so that the response does not reveal that it exists",
  },
  {
    appliesTo: ({ path }) => path.includes('sys/namespaces/api-lock/lock'),
    openBaoError: /: is already locked/,
    reason: "a lock from above replaces a tenant's own lock, so that the tenant's key cannot remove it",
  },
  {
    appliesTo: ({ path }) => path === 'identity/group-alias',
    openBaoError: /alias name is already in use/,
    reason: 'writing an existing alias updates it, so that the write can be retried',
  },
  {
    appliesTo: ({ body }) => body?.['bind_secret_id'] === 'false',
    openBaoError: /permission denied/,
    reason: 'allowed_parameters treats false and "false" as one value, as the handler does',
  },
  {
    // Matches only OpenBao's AppRole lockout. Other AppRole login failures do not return "permission denied".
    appliesTo: ({ path, body }) => path.endsWith('/login') && body?.['role_id'] !== undefined,
    openBaoError: /permission denied/,
    reason: 'failed logins do not lock an AppRole, so one client cannot lock out all others',
  },
];

export function findAcceptedDifference(request: ApiRequest, openBao: AdminResponse): Exception | undefined {
  return exceptions.find(({ appliesTo, openBaoError }) => appliesTo(request) && openBaoError.test(openBao.text));
}
