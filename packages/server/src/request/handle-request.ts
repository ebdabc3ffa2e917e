import type { RequestTrace } from '../telemetry/tracing/request-trace.ts';
import type { ApiRequest, ApiResponse } from './api-request.ts';
import { InFlightRequest, type RequestMeasurements } from './in-flight-request.ts';
import { mayStartEarly } from './routing/local-routes.ts';
import type { Runtime } from './runtime/runtime.ts';
import { resolve, resolveAsLeader } from './steps/1-resolve.ts';
import { limitAndForward } from './steps/2-limit.ts';
import { admit } from './steps/3-admit.ts';
import { commit } from './steps/4-commit.ts';
import { respond } from './steps/5-respond.ts';
import { confirmFailure, respondWithError } from './steps/respond-with-error.ts';

/**
 * Handles a request that needs the replicated state. This function is the security boundary of every engine's route.
 *
 * A step fails by throwing. `respondWithError` then audits the error and returns it, so this function does not reject.
 * The client receives one of two kinds of error:
 * - A *refusal* says that the client may send the write again. The write has changed nothing, or only something that
 *   the node revokes or continues by itself, such as the lease of a credential that was never delivered.
 * - An *unknown outcome* (`outcome-unknown` or `internal`) says that the write may have taken effect.
 *
 * `WriteProgress` turns a refusal into `outcome-unknown` if the write has already had a lasting effect.
 */
export async function handleRequest(
  runtime: Runtime,
  received: ApiRequest,
  trace?: RequestTrace,
  measured: RequestMeasurements = {},
): Promise<ApiResponse> {
  const inFlight = new InFlightRequest(received, runtime, trace, measured);
  const { prerequisites } = inFlight;
  for (;;) {
    try {
      const startMs = performance.now();

      // 1. Resolve: wait until this node has every acknowledged write, and find the namespace and the route.
      // Refuses with `sealed` or `no-leader`, or with `not-found` for an unknown namespace.
      const resolved =
        resolveAsLeader(runtime, inFlight) ?? resolve(runtime, inFlight, await runtime.confirmRead(inFlight.deadline));

      // 2. Limit: charge the rate limit quotas. Refuses with `rate-limited`.
      // A request that the source Vault of a migration or the main thread must serve ends here.
      if (inFlight.isFirstAttempt) {
        const servedElsewhere = await limitAndForward(runtime, resolved);
        if (servedElsewhere !== undefined) return servedElsewhere;
      }

      // 3. Admit: check the token, the namespace's lock, the policies, the route and the fields, in that order.
      // Refuses with `denied`, `namespace-locked`, `not-found` or `invalid-input`.
      const admission = admit(runtime, resolved);
      const admitted = admission instanceof Promise ? await admission : admission;
      inFlight.noteAdmitted(admitted);
      // Only a state-only handler runs before the request's audit line is written. Its turn precedes that write, so
      // both lines of a quick request share it. Refuses with `unavailable` if the write fails.
      // An admission that has waited may have found another route.
      const startsEarly = admission === admitted && mayStartEarly(runtime, resolved.request, resolved.resolution);
      if (startsEarly) runtime.scheduler.scheduleTurn();
      if (prerequisites.requestLine === undefined) prerequisites.noteRequestLine(resolved.audited.writeRequest());
      if (!startsEarly) await prerequisites.wait();
      trace?.endStep('audit');

      // 4. Commit: run the handler, commit its decision to the log, and run its effects on other systems.
      // Refuses with the handler's error. Fails with `outcome-unknown` if the log does not confirm the proposal.
      // If a key that the request read has changed, the decision is dropped, and the next attempt starts at step 1.
      const attempt = { ...resolved, admitted };
      const outcome = await commit(runtime, attempt);
      if (outcome.kind === 'retry') {
        inFlight.noteConflict();
        continue;
      }

      // 5. Respond: wrap the reply if the client asked for that, and write the response's audit line.
      // A failure withholds the reply, and a write's outcome is then unknown. The exception is a new lease: the node
      // starts to revoke it and refuses the request, unless the node is sealed and so cannot revoke it.
      return await respond(runtime, attempt, outcome, startMs);
    } catch (thrown) {
      // An attempt that a former leader has decided from its own state has changed nothing, and starts again.
      const failure = await confirmFailure(runtime, inFlight, thrown);
      if (failure.kind === 'error') return await respondWithError(runtime, inFlight, failure.error);
    }
  }
}
