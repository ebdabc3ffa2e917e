import type { AuditedLogin } from '@lockstep/audit/entry';
import type { Reply } from '@lockstep/contract/engine';
import { isReadOperation } from '@lockstep/contract/operation';
import { Secret } from '@lockstep/contract/secret';
import { recheckIssuedCredentialsAfterMs } from '../../limits.ts';
import type { CompletedOutcome, RequestContext } from '../admitted-request.ts';
import type { ApiResponse } from '../api-request.ts';
import { findAuditedWorkload } from '../authorize/audited-workload.ts';
import { findAnyToken } from '../authorize/authenticate.ts';
import type { Attempt } from '../in-flight-request.ts';
import { recordRequestUse } from '../inventory/request-use.ts';
import { isLoginRoute } from '../audit/login-failures.ts';
import { revalidateIssuedTokens, revalidateRequest } from '../credentials/revalidate-request.ts';
import { warnOfUnknownFields } from '../response-format.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { warnUnlessReplicated } from '../standby/await-standby.ts';
import { parseWrapTtl } from '../credentials/wrapping-token.ts';

/**
 * Step 5: turns the outcome of a committed request into its response, and audits it. The client receives no reply whose
 * audit line is not written. If this step throws, it starts to revoke the reply's new lease.
 *
 * @param startMs - The start of this attempt, on the `performance.now()` clock.
 */
export async function respond(
  runtime: Runtime,
  attempt: Attempt,
  outcome: CompletedOutcome,
  startMs: number,
): Promise<ApiResponse> {
  const { request, admitted, deadline, audited } = attempt;
  const { leased, revision } = outcome;
  const unwrapped = warnOfUnknownFields(outcome.reply, admitted.unknownFields, request.data);
  let reply: Reply;
  try {
    // Write the response lines of the request's nested requests.
    if (runtime.deferredResponses.has(admitted.reads)) await runtime.deferredResponses.write(admitted.reads);

    reply = await runtime.features.wrap(withWrapTtl(attempt, outcome.wrapTtlSeconds), unwrapped);
    // The warning is added after wrapping, so that the requester sees it. ACME returns its errors as replies.
    if (admitted.route.waitsForStandby === true && (unwrapped.http?.status ?? 200) < 400)
      reply = await warnUnlessReplicated(runtime, reply, deadline, request.releaseSlot);

    // Write the request's own response line. If that fails, the client receives `internal`.
    const responseLine = audited.writeResponse(
      reply,
      describeLogin(runtime, attempt, unwrapped),
      provesCredential(admitted, unwrapped),
    );
    await attempt.inFlight.prerequisites.waitForLines(responseLine);

    // The credentials of a slow request may have been revoked since the commit. The client must not receive them.
    // This check comes last because the audit can be slow. If it fails, a second response line records the error.
    if (performance.now() - startMs > recheckIssuedCredentialsAfterMs) {
      const leaseId = leased?.id ?? unwrapped.lease?.id;
      if (leaseId !== undefined) await revalidateRequest(runtime, attempt, leaseId);
      await revalidateIssuedTokens(runtime, deadline, [unwrapped.auth?.clientToken, reply.wrapped?.token]);
    }
    recordRequestUse(runtime, admitted, { revision });
  } catch (error) {
    if (leased !== undefined) runtime.revokeInBackground(leased);
    // A write has taken effect, although its client gets an error.
    if (!isReadOperation(request.operation)) recordRequestUse(runtime, admitted, {});
    throw error;
  }

  // The reply of a new token already has Vault's own warning about unknown policies.
  if (admitted.policyWarning !== undefined && unwrapped.auth === undefined)
    reply = { ...reply, warnings: [...(reply.warnings ?? []), admitted.policyWarning] };
  attempt.inFlight.trace?.endStep('respond');
  const { stateToken } = attempt.inFlight;
  const response = {
    kind: 'reply',
    requestId: request.requestId,
    ...runtime.features.attachSessionCookie(attempt, reply),
  } as const;
  return stateToken === undefined ? response : { ...response, stateToken };
}

/** As in Vault, the shorter of `seconds` and the client's wrapping TTL applies. */
function withWrapTtl(context: RequestContext, seconds: number | undefined): RequestContext {
  if (seconds === undefined) return context;
  const wrapTtl = String(Math.min(seconds, parseWrapTtl(context.request) ?? seconds));
  return { ...context, request: { ...context.request, wrapTtl } };
}

/** Reports whether a reply shows that its client has a credential. A first factor also returns `auth`. */
function provesCredential({ route }: Attempt['admitted'], reply: Reply): boolean {
  // OAuth and ACME return their errors as replies.
  if ((reply.http?.status ?? 200) >= 400) return false;
  const { provesCredential: declared } = route;
  return reply.auth !== undefined || (typeof declared === 'function' ? declared(reply) : declared === true);
}

/** Describes a successful login or enrollment for its audit line. Returns undefined for any other request. */
function describeLogin(runtime: Runtime, { admitted, inFlight }: Attempt, { auth }: Reply): AuditedLogin | undefined {
  const isEnrollment = admitted.route.isPublic && inFlight.login.user !== undefined;
  if (!isLoginRoute(admitted) && !isEnrollment) return undefined;
  if (auth?.metadata['spiffe_id'] === undefined) return { ...inFlight.login, auth };
  const token = findAnyToken(runtime, Secret.fromText(auth.clientToken), admitted.call.now);
  return { ...inFlight.login, auth, workload: token && findAuditedWorkload(runtime, token) };
}
