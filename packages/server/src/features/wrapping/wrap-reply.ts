import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { transactionAttemptsMax } from '../../limits.ts';
import type { LogWriter } from '../../request/host-interfaces.ts';
import { buildWrappingToken, isPublicReply, parseWrapTtl } from '../../request/wrapping/wrapping-token.ts';
import type { RequestContext } from '../../request/admitted-request.ts';

/** Wraps a non-empty reply if the request has a wrapping TTL. */
export async function wrapReplyIfRequested(
  host: LogWriter,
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
  for (let attempt = 1; ; attempt++) {
    const { wrapped, ...changes } = buildWrappingToken(host, admitted, reply, terms);
    try {
      await host.recordFacts({ ...changes, decidedMs: admitted.call.now }, deadline);
      return { wrapped };
    } catch (error) {
      // Another request may have taken the slot of a public wrapping token.
      const isConflict = error instanceof LockstepError && error.code === 'contended';
      if (!terms.isPublic || !isConflict || attempt === transactionAttemptsMax) throw error;
    }
  }
}
