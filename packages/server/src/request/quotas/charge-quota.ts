import { chargeNamespaceRates } from './namespace-quotas.ts';
import { rootPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ApiRequest } from '../api-request.ts';
import { findValidToken } from '../authorize/authenticate.ts';
import { canonicalizeNodeRequestTarget } from '../routing/canonicalize.ts';
import type { ItemCharges } from '../overload/rate-limiter.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { StateReader, TokenVerifier } from '../runtime-interfaces.ts';
import { rootScope, type MaybeScopedRequest, type ScopedRequest } from '../scope.ts';
import type { Resolution, ResolvedRoute } from '../resolution.ts';

/**
 * Counts a request against its rate limit quota. Throws `rate-limited` if the quota is exceeded.
 * @param nowMs - Current cluster time, from `confirmRead`. It is needed to validate the token. If omitted, the request
 * counts as unauthenticated, and a root token is not exempt on `sys/quotas/`.
 * @param resolution - Omitted for a node-local route.
 */
export function chargeRateLimitQuota(
  runtime: Runtime,
  request: MaybeScopedRequest,
  nowMs?: number,
  resolution?: Resolution,
): void {
  const { scope = rootScope, remoteAddress } = request;
  if (scope.id === rootNamespace && isLockoutRecovery(runtime, request, nowMs)) return;
  const path = scope.path + request.path;
  const resolved = resolution?.kind === 'route' ? resolution : undefined;
  // A quota on a path also covers the path's other spellings, its aliases and its batch forms.
  const otherPaths = (): readonly string[] => {
    const { storedPath, equivalentPaths = [] } = resolved?.target ?? canonicalizeNodeRequestTarget(runtime, request);
    return [storedPath, ...equivalentPaths.map((other) => other.path)].map((other) => scope.path + other);
  };
  const role = (): string => (resolved === undefined ? '' : getLoginRole(runtime, resolved));
  runtime.rateLimits.take(runtime.state(clusterMounts.system), {
    path,
    namespacePath: scope.path,
    otherPaths,
    remoteAddress,
    role,
  });
  chargeNamespaceRates(runtime, request, scope, {
    nowMs,
    isRevocation: resolved?.route.lockExemption === 'revocation',
  });
}

/**
 * Checks that the quotas have room for all items of a combined request, and returns a function that counts them.
 * Both steps throw `rate-limited` as `RateLimiter.countItems` does.
 */
export async function prepareItemCharges(
  runtime: Runtime,
  request: ScopedRequest,
  nowMs: number,
  resolution: Resolution,
): Promise<() => Promise<void>> {
  const charges = runtime.rateLimits.collect(() => chargeRateLimitQuota(runtime, request, nowMs, resolution));
  const limiter = runtime.features.worker ?? runtime.rateLimits;
  const count = async (stage: ItemCharges['stage']): Promise<void> => {
    if (charges.length > 0) await limiter.countItems({ charges, itemCount: request.items?.length ?? 1, stage });
  };
  await count('received');
  return () => count('admitted');
}

/**
 * Returns a function that counts a verified login against the quota of the role that its auth method selected, for
 * example by the client's certificate. It counts once, however often the handler runs.
 * It does nothing if the request itself selects a role, because {@link chargeRateLimitQuota} has then counted it.
 */
export function createRoleQuotaCharger(
  runtime: Runtime,
  { scope, path, remoteAddress }: ScopedRequest,
  resolution: Resolution,
): (role: string) => Promise<void> {
  let isCharged = false;
  return async (role) => {
    if (isCharged || resolution.kind !== 'route' || resolution.route.findLoginRole === undefined) return;
    isCharged = true;
    const charge = (): void =>
      runtime.rateLimits.take(
        runtime.state(clusterMounts.system),
        { path: scope.path + path, namespacePath: scope.path, remoteAddress, role: () => role },
        (quota) => quota.role !== '' && getLoginRole(runtime, resolution) === '',
      );
    if (runtime.features.worker === undefined) charge();
    else await runtime.features.worker.chargeQuotas(charge);
  };
}

/**
 * Returns true if the request is exempt from rate limits, so that an operator can always remove a quota that blocks all
 * requests. This covers `sys/quotas/` with a root token.
 */
function isLockoutRecovery(runtime: TokenVerifier, { path, token }: ApiRequest, nowMs: number | undefined): boolean {
  if (!path.startsWith('sys/quotas/') || token === undefined || nowMs === undefined) return false;
  return findValidToken(runtime, token, nowMs)?.policies.includes(rootPolicyName) === true;
}

/** Returns the role of a login request, or an empty string if there is none. */
function getLoginRole(runtime: Pick<StateReader, 'state'>, { mount, route, parse }: ResolvedRoute): string {
  if (route.findLoginRole === undefined) return '';
  const parsed = parse();
  return route.findLoginRole(runtime.state(mount.view.id), (parsed.kind === 'ok' ? parsed.values : {}) as never);
}
