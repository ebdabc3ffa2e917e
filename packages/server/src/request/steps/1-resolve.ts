import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { isReadOperation } from '@lockstep/contract/operation';
import type { InFlightRequest, ResolvedRequest } from '../in-flight-request.ts';
import { resolveRequest, resolveRoute } from '../routing/resolve-request.ts';
import { createRoleQuotaCharger } from '../quotas/charge-quota.ts';
import { LeadershipEndedError } from '../prerequisites.ts';
import { mayStartEarly } from '../routing/local-routes.ts';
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
  if (previous !== undefined && inFlight.isFirstAttempt) requireSameNamespace(runtime, previous, now);
  inFlight.noteResolved(resolved);
  return resolved;
}

/**
 * Runs step 1 without waiting for `confirmRead`, if the request may. The only voter needs no confirmation. Any other
 * leader starts a state-only write at once, because the commit of its transaction confirms the state.
 *
 * @returns Undefined if the request must take the usual way. This function then has no effect.
 */
export function resolveAsLeader(runtime: Runtime, inFlight: InFlightRequest): ResolvedRequest | undefined {
  if (inFlight.resolved !== undefined) return undefined;
  const read = runtime.peekRead(!isReadOperation(inFlight.received.operation));
  if (read === undefined) return undefined;
  if (read.unconfirmedTerm === undefined) return resolve(runtime, inFlight, read.now);

  let resolved: ResolvedRequest;
  try {
    resolved = resolveFirstAttempt(runtime, inFlight, read.now);
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
  if (!mayStartEarly(runtime, resolved.request, resolved.resolution)) return undefined;
  inFlight.trace?.endStep('confirm-read');
  inFlight.prerequisites.noteUnconfirmed(read.unconfirmedTerm);
  inFlight.noteResolved(resolved);
  return resolved;
}

/** Refuses a request whose namespace a former leader has chosen wrongly. Its audit lines already name that one. */
function requireSameNamespace(runtime: Runtime, { request, inFlight }: ResolvedRequest, now: TimeMs): void {
  const current = resolveRequest(runtime, inFlight.received, now).request;
  if (current.scope.id !== request.scope.id || current.path !== request.path) throw new LeadershipEndedError();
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
