import { findRoleByRoleId } from '@lockstep/auth/approle/find-role';
import { chargeNamespaceRates } from './namespace-quotas.ts';
import { saltStorageKey } from '@lockstep/auth/approle/keys';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { readDefaultRole } from '@lockstep/auth/jwt/config';
import { rootPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ApiRequest } from './api-request.ts';
import { findValidToken } from './authenticate.ts';
import type { Host } from './host.ts';
import { rootScope, type MaybeScopedRequest, type Scope } from './scope.ts';

/**
 * Counts a request against its rate limit quota. Throws `rate-limited` if the quota is exceeded.
 * @param nowMs - Current cluster time, from `confirmRead`. It is needed to validate the token. If omitted, the request
 * counts as unauthenticated, and a root token is not exempt on `sys/quotas/`.
 */
export function chargeRateLimitQuota(host: Host, request: MaybeScopedRequest, nowMs?: number): void {
  const { scope = rootScope, remoteAddress } = request;
  if (scope.id === rootNamespace && isLockoutRecovery(host, request, nowMs)) return;
  const path = scope.path + request.path;
  const role = (): string => getLoginRole(host, scope, request);
  host.rateLimits.take(host.state(clusterMounts.system), { path, remoteAddress, role });
  chargeNamespaceRates(host, request, scope, nowMs);
}

/**
 * Returns true if the request is exempt from rate limits, so that an operator can always remove a quota that blocks all
 * requests. This covers `sys/quotas/` with a root token.
 */
function isLockoutRecovery(host: Host, { path, token }: ApiRequest, nowMs: number | undefined): boolean {
  if (!path.startsWith('sys/quotas/') || token === undefined || nowMs === undefined) return false;
  return findValidToken(host, token, nowMs)?.policies.includes(rootPolicyName) === true;
}

/** Returns the role of a login request, or an empty string if there is none. */
function getLoginRole(host: Host, scope: Scope, { path, data }: Pick<ApiRequest, 'path' | 'data'>): string {
  const mount = findMountByPath(host.state(scope.mounts.system), path);
  if (mount?.class !== 'auth' || path !== `${mount.view.path}login`) return '';
  const text = (name: string): string => {
    const value = data[name];
    // Text fields also accept numbers and booleans.
    return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
  };
  if (mount.kind === 'cert') return text('name');
  const state = host.state(mount.view.id);
  if (mount.kind === 'jwt' || mount.kind === 'oidc') return text('role') || readDefaultRole(state);
  if (mount.kind !== 'approle') return text('role');
  const salt = state.get(saltStorageKey);
  return salt === undefined ? '' : (findRoleByRoleId(state, { salt, roleId: text('role_id') })?.role.name ?? '');
}
