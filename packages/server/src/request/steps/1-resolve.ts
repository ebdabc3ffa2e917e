import type { TimeMs } from '@lockstep/contract/ids';
import type { InFlightRequest, ResolvedRequest } from '../in-flight-request.ts';
import { resolveRequest, resolveRoute } from '../routing/resolve-request.ts';
import { createRoleQuotaCharger } from '../quotas/charge-quota.ts';
import type { Runtime } from '../runtime/runtime.ts';

/**
 * Step 1: finds the request's namespace and route. A path without a route is not an error yet, because only an
 * authorized caller may learn of it.
 *
 * @param now - The cluster time from `confirmRead`.
 * @throws {LockstepError} `not-found` if the namespace header names no namespace.
 */
export function resolve(runtime: Runtime, inFlight: InFlightRequest, now: TimeMs): ResolvedRequest {
  inFlight.trace?.endStep('confirm-read');
  const previous = inFlight.resolved;
  // A later attempt keeps the namespace, but the mount table may have changed.
  const resolved =
    previous === undefined
      ? resolveFirstAttempt(runtime, inFlight, now)
      : { ...previous, now, resolution: resolveRoute(runtime, previous.request) };
  inFlight.noteResolved(resolved);
  return resolved;
}

function resolveFirstAttempt(runtime: Runtime, inFlight: InFlightRequest, now: TimeMs): ResolvedRequest {
  const { request, resolution } = resolveRequest(runtime, inFlight.received, now);
  return {
    inFlight,
    request,
    resolution,
    now,
    deadline: inFlight.deadline,
    // This writes no line yet.
    audited: runtime.audit.begin(request, resolution),
    chargeRoleQuota: createRoleQuotaCharger(runtime, request, resolution),
  };
}
