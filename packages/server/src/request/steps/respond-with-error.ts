import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse } from '../api-request.ts';
import type { InFlightRequest, ResolvedRequest } from '../in-flight-request.ts';
import { recordFailedRequestUse } from '../inventory/request-use.ts';
import { describeLoginFailure } from '../audit/login-failures.ts';
import { consumeTokenUseOnFailure, type FailedTokenUse } from '../credentials/token-uses.ts';
import { LeadershipEndedError } from '../prerequisites.ts';
import { recordFailure } from '../record-failure.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { rootScope } from '../scope.ts';
import { isAbsence } from '../preconditions/state-token.ts';

/** Errors that say nothing about the state, and after which a confirmation could only time out. */
const stateIndependentCodes: ReadonlySet<ErrorCode> = new Set(['sealed', 'deadline-exceeded', 'outcome-unknown']);

type Failure = { readonly kind: 'error'; readonly error: unknown } | { readonly kind: 'start-again' };

/**
 * Waits for the prerequisites of a failed request, because an error is a response too. The error of a prerequisite
 * replaces `thrown`.
 */
export async function confirmFailure(runtime: Runtime, inFlight: InFlightRequest, thrown: unknown): Promise<Failure> {
  const { prerequisites } = inFlight;
  try {
    await prerequisites.requestLine;
    if (!(thrown instanceof LockstepError && stateIndependentCodes.has(thrown.code)))
      await prerequisites.confirmState();
    return { kind: 'error', error: thrown };
  } catch (error) {
    if (!(error instanceof LeadershipEndedError)) return { kind: 'error', error };
    return await abandonAttempt(runtime, inFlight, error);
  }
}

/** Writes the response lines of the attempt's nested requests, and prepares the next attempt. */
async function abandonAttempt(runtime: Runtime, inFlight: InFlightRequest, cause: LockstepError): Promise<Failure> {
  try {
    if (inFlight.admitted !== undefined) await runtime.deferredResponses.write(inFlight.admitted.reads, cause);
  } catch (error) {
    return { kind: 'error', error };
  }
  inFlight.noteLeadershipEnded();
  return { kind: 'start-again' };
}

/** Handles the error of any step: chooses the error for the client, counts it, and writes its audit line. */
export async function respondWithError(
  runtime: Runtime,
  inFlight: InFlightRequest,
  thrown: unknown,
): Promise<ApiResponse> {
  const { resolved, admitted, progress } = inFlight;
  inFlight.retrier.endTurn();
  // A request that failed in step 1 has no namespace yet.
  const request = resolved?.request ?? { ...inFlight.received, scope: rootScope };
  const audited = resolved?.audited ?? runtime.audit.begin(request);

  // Decide between a refusal and an unknown outcome.
  const failedWrite = { operation: request.operation, isPublic: admitted?.route.isPublic === true };
  const error = progress.classifyError(thrown, failedWrite);

  // An error that blames the request, such as `denied`, spends a use of a token that has a use limit. If the use cannot
  // be recorded, that failure replaces the error. An unknown outcome spends no use here, and so is never replaced.
  const reported =
    resolved === undefined ? error : await consumeTokenUseOnFailure(runtime, request, describeUse(resolved), error);
  if (admitted !== undefined) recordFailedRequestUse(runtime, admitted, error);
  let response = runtime.toErrorResponse(reported, request);
  const login = admitted && describeLoginFailure(request, admitted, inFlight.login, error);

  // Write the error's response line, and those of the request's nested requests. A request that was denied has no
  // request line yet, and gets it here. Without a valid token, it gets only a rate-limited response line.
  try {
    const nestedLines = admitted && runtime.deferredResponses.write(admitted.reads, error);
    await Promise.all([nestedLines, audited.writeError(response, login)]);
  } catch (auditError) {
    // Fail closed: the client receives only the audit failure. It must not hide that the outcome is unknown.
    progress.noteErrorCode(response.code);
    response = runtime.toErrorResponse(progress.classifyError(auditError, failedWrite), request);
  }

  // Log a failed login after responding, so that the response time does not reveal whether the role or user exists.
  if (resolved !== undefined) setImmediate(recordFailure, runtime, request, { error, login, nowMs: resolved.now });
  const { stateToken } = inFlight;
  return stateToken !== undefined && isAbsence(reported) && response.code === reported.code
    ? { ...response, stateToken }
    : response;
}

function describeUse({ inFlight, resolution, now, deadline }: ResolvedRequest): FailedTokenUse {
  const { admitted, isAttemptAdmitted } = inFlight;
  if (isAttemptAdmitted && admitted !== undefined)
    return { now, deadline, isPublic: admitted.route.isPublic, token: admitted.token };
  return { now, deadline, isPublic: resolution.kind === 'route' && resolution.route.isPublic };
}
