import { LockstepError } from '@lockstep/contract/errors';
import type { AdmittedRequest } from '../admitted-request.ts';
import { findValidToken } from '../authorize/authenticate.ts';
import type { RequestMeasurements, ResolvedRequest } from '../in-flight-request.ts';
import { isLoginRoute } from '../audit/login-failures.ts';
import { resolveRoute } from '../routing/resolve-request.ts';
import { admitPluginRequest, admitRequest } from './admission/admit-request.ts';
import { admitCombinedRequest } from './admission/combined-request.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { getTurnKey } from '../scope.ts';

/**
 * Step 3: checks the caller's token and policies, the route and the fields. `admitRequest` makes those checks. This
 * function schedules and measures them, because each item of a batch can spend a whole work budget on its policies.
 *
 * @returns A promise only if the request must wait for its turn or for a plugin. Any other request is admitted
 *   synchronously, against the state in which it was resolved.
 */
export function admit(
  runtime: Runtime,
  resolved: ResolvedRequest,
  measured: RequestMeasurements = resolved.inFlight.measured,
): AdmittedRequest | Promise<AdmittedRequest> {
  if (runtime.scheduler.hasAuthorizationTime) return admitNow(runtime, resolved, measured);

  // Other requests have used up this turn of the event loop. The token only selects a queue here.
  const { request, now, deadline } = resolved;
  const token = request.token && findValidToken(runtime, request.token, now);
  return runtime.scheduler.waitForTurn(getTurnKey(request.scope, token?.id)).then(() => {
    if (performance.now() > deadline)
      throw new LockstepError(
        'deadline-exceeded',
        'the node was too busy to start this request in time; nothing was changed',
      );
    // The mount table may have changed during the wait.
    return admitNow(runtime, { ...resolved, resolution: resolveRoute(runtime, request) }, measured);
  });
}

function admitNow(
  runtime: Runtime,
  resolved: ResolvedRequest,
  measured: RequestMeasurements,
): AdmittedRequest | Promise<AdmittedRequest> {
  const { request, resolution, deadline } = resolved;
  const admitted = admitAndMeasure(runtime, resolved, measured);
  runtime.features.worker?.requireSupported(admitted);
  if (request.items !== undefined) return admitCombinedRequest(runtime, request, request.items, admitted);
  if (resolution.kind === 'route' && resolution.mount.pluginName !== undefined)
    return admitPluginRequest(runtime, { request, admitted, deadline }, resolution);
  return admitted;
}

function admitAndMeasure(runtime: Runtime, resolved: ResolvedRequest, measured: RequestMeasurements): AdmittedRequest {
  const { request, resolution, now, deadline } = resolved;
  const startMs = performance.now();
  try {
    return admitRequest(runtime, request, resolution, { now, deadline });
  } finally {
    const elapsedMs = performance.now() - startMs;
    runtime.scheduler.recordAuthorization(elapsedMs);
    if (resolution.kind === 'route' && resolution.route.isPublic)
      measured.isLogin = isLoginRoute({ engine: resolution.mount.engine, route: resolution.route });
    else measured.tokenCheckMs = elapsedMs;
  }
}
