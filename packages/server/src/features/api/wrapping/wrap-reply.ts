import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { redactWarnings } from '../../../request/audit/redact-inputs.ts';
import { retryConflicts } from '../../../request/conflicts/conflict-retrier.ts';
import { getTenantId } from '../../../request/scope.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { buildWrappingToken, isPublicReply, parseWrapTtl } from '../../../request/credentials/wrapping-token.ts';
import type { RequestContext } from '../../../request/admitted-request.ts';

/** Wraps a non-empty reply if the request has a wrapping TTL. */
export async function wrapReplyIfRequested(
  runtime: LogWriter,
  { request, admitted, deadline }: RequestContext,
  reply: Reply,
): Promise<Reply> {
  const ttlSeconds = parseWrapTtl(request);
  if (ttlSeconds === undefined && request.path === 'sys/wrapping/wrap')
    throw new LockstepError('invalid-input', 'endpoint requires response wrapping to be used: send X-Vault-Wrap-TTL');
  const isEmpty = reply.data === undefined && reply.auth === undefined;
  if (ttlSeconds === undefined || isEmpty || reply.wrapped !== undefined) return reply;
  // Vault's path of a list ends with a slash.
  const path = request.operation === 'list' || request.operation === 'scan' ? `${request.path}/` : request.path;
  const terms = { path, ttlSeconds, isPublic: isPublicReply(admitted, reply) };
  const retried = { tenant: getTenantId(admitted.scope), route: 'wrap', deadline, signal: request.signal };
  const options = { allowedWhenDiskFull: true, shareKeys: [retried.tenant, admitted.token?.id ?? ''] } as const;
  // The unwrap audits the warnings, but does not have the request whose values a plugin may have repeated in them.
  const { warnings } = admitted.mount.pluginName === undefined ? {} : redactWarnings(reply, request.data);
  const stored = warnings === undefined ? reply : { ...reply, audited: { warnings } };
  // Another request may take the slot of a public wrapping token.
  return await retryConflicts(runtime.conflicts, retried, async (retrier) => {
    const { wrapped, facts, expects } = buildWrappingToken(runtime, admitted, stored, terms);
    const all = [...expects, ...retrier.expectUnreserved()];
    await runtime.recordFacts({ facts, expects: all, decidedMs: admitted.call.now }, deadline, options);
    return { wrapped };
  });
}
