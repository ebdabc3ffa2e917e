import type { Reply } from '@lockstep/contract/engine';
import type { AuditedLogin } from '@lockstep/audit/entry';
import { LockstepError } from '@lockstep/contract/errors';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import { Secret } from '@lockstep/contract/secret';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { recheckIssuedCredentialsAfterMs } from '../../../limits.ts';
import type { Outcome, RequestContext } from '../../admitted-request.ts';
import { findAuditedWorkload } from '../../audit/audited-workload.ts';
import type { RequestAuditWriter } from '../../audit/request-auditor.ts';
import { findAnyToken, findValidToken } from '../../authenticate.ts';
import type { Runtime } from '../../runtime.ts';
import type { LogWriter } from '../../runtime-interfaces.ts';
import { isLoginRoute } from '../../login/login-failures.ts';
import { warnUnlessReplicated } from '../../standby/await-standby.ts';
import { recordRequestUse } from '../../inventory/request-use.ts';
import { parseWrapTtl } from '../../wrapping/wrapping-token.ts';
import { isReadOperation } from '@lockstep/contract/operation';

/**
 * Wraps the reply if requested, waits for the standby if the route does, and writes the audit line. If the request was
 * slow, also checks that the issued credentials are still valid. Records the use.
 * Revokes the new lease if any step fails.
 */
export async function finalizeResponse(
  runtime: Runtime,
  context: RequestContext & {
    readonly audited: RequestAuditWriter;
    readonly startMs: number;
    readonly subject: LoginRoleAndUser;
  },
  { reply, leased, revision, wrapTtlSeconds }: Outcome & { readonly kind: 'completed' },
): Promise<Reply> {
  try {
    const { reads } = context.admitted;
    if (runtime.deferredResponses.has(reads)) await runtime.deferredResponses.write(reads);
    let response = await runtime.features.wrap(withWrapTtl(context, wrapTtlSeconds), reply);
    // The warning is added after wrapping, so that the requester sees it. ACME returns its errors as replies.
    if (context.admitted.route.waitsForStandby === true && (reply.http?.status ?? 200) < 400)
      response = await warnUnlessReplicated(runtime, response, context.deadline, context.request.releaseSlot);
    const login = isLoginRoute(context.admitted)
      ? { ...context.subject, ...describeIssuedToken(runtime, context, reply) }
      : undefined;
    await context.audited.response(response, login);
    const leaseId = leased?.id ?? reply.lease?.id;
    if (performance.now() - context.startMs > recheckIssuedCredentialsAfterMs) {
      if (leaseId !== undefined) await revalidateRequest(runtime, context, leaseId);
      await revalidateIssuedTokens(runtime, context, [reply.auth?.clientToken, response.wrapped?.token]);
    }
    recordRequestUse(runtime, context.admitted, { revision });
    const { policyWarning } = context.admitted;
    // A new token has Vault's own warning.
    if (policyWarning === undefined || reply.auth !== undefined) return response;
    return { ...response, warnings: [...(response.warnings ?? []), policyWarning] };
  } catch (error) {
    if (leased !== undefined) runtime.revokeInBackground(leased);
    // A write has taken effect, although its client gets an error.
    if (!isReadOperation(context.request.operation)) recordRequestUse(runtime, context.admitted, {});
    throw error;
  }
}

/** As in Vault, the shorter of `seconds` and the client's wrapping TTL applies. */
function withWrapTtl(context: RequestContext, seconds: number | undefined): RequestContext {
  if (seconds === undefined) return context;
  const wrapTtl = String(Math.min(seconds, parseWrapTtl(context.request) ?? seconds));
  return { ...context, request: { ...context.request, wrapTtl } };
}

function describeIssuedToken(runtime: Runtime, { admitted }: RequestContext, { auth }: Reply): AuditedLogin {
  if (auth?.metadata['spiffe_id'] === undefined) return { auth };
  const token = findAnyToken(runtime, Secret.fromText(auth.clientToken), admitted.call.now);
  return { auth, workload: token && findAuditedWorkload(runtime, token) };
}

/**
 * Throws if the deadline has passed, the client has disconnected, or the caller's token or the lease is no longer
 * valid.
 */
export async function revalidateRequest(
  runtime: LogWriter,
  { request, admitted, deadline }: RequestContext,
  leaseId: string | undefined,
): Promise<void> {
  const now = await runtime.confirmRead(deadline);
  if (request.signal.aborted || performance.now() > deadline)
    throw new LockstepError(
      'deadline-exceeded',
      'the request timed out or the client disconnected; anything it created is being revoked',
    );
  const alive = admitted.expects.filter(({ kind }) => kind === 'token-alive' || kind === 'before');
  if (!runtime.areExpectationsMet(alive, now)) throw new LockstepError('denied', 'permission denied');
  if (leaseId === undefined) return;
  const lease = readLease(runtime.state(admitted.scope.mounts.lease), leaseId);
  if (lease === undefined || lease.isRevoking || lease.expiresMs <= now)
    throw new LockstepError('failed-precondition', 'the lease was revoked while the request was in flight');
}

/** Throws if a newly issued token in the reply is no longer valid. Does not check the caller's own token. */
async function revalidateIssuedTokens(
  runtime: Runtime,
  { deadline }: RequestContext,
  issued: readonly (string | undefined)[],
): Promise<void> {
  const tokens = issued.filter((token) => token !== undefined).filter((token) => token !== '');
  if (tokens.length === 0) return;
  const now = await runtime.confirmRead(deadline);
  if (tokens.some((token) => findValidToken(runtime, Secret.fromText(token), now) === undefined))
    throw new LockstepError('failed-precondition', 'the token was revoked while the request was in flight');
}
