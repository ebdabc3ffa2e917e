import { parseDuration } from '@lockstep/contract/duration';
import type { Reply } from '@lockstep/contract/engine';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { LockstepError } from '@lockstep/contract/errors';
import type { ApiRequest } from '../../request/api-request.ts';
import type { Host } from '../../request/host.ts';
import type { RequestContext } from '../../request/finalize-response.ts';
import { buildWrappingToken } from '../../request/wrapping-token.ts';

/** Returns the requested response wrapping TTL in seconds, or undefined if wrapping is not requested. */
function parseWrapTtl(request: Pick<ApiRequest, 'wrapTtl'>): number | undefined {
  if (request.wrapTtl === undefined || request.wrapTtl === '') return undefined;
  const seconds = parseDuration('X-Vault-Wrap-TTL', request.wrapTtl);
  // Round a sub-second TTL up to one second. Rounding down to zero would disable wrapping and expose the response.
  if (seconds === 0) return /[1-9]/.test(request.wrapTtl) ? 1 : undefined;
  return Math.min(seconds, systemLeaseTtlSeconds);
}

/** Wraps a non-empty reply if the request has a wrapping TTL. */
export async function wrapReplyIfRequested(
  host: Host,
  { request, admitted, deadline }: RequestContext,
  reply: Reply,
): Promise<Reply> {
  const ttlSeconds = parseWrapTtl(request);
  if (ttlSeconds === undefined && request.path === 'sys/wrapping/wrap')
    throw new LockstepError('invalid-input', 'endpoint requires response wrapping to be used: send X-Vault-Wrap-TTL');
  const isEmpty = reply.data === undefined && reply.auth === undefined;
  if (ttlSeconds === undefined || isEmpty || reply.wrapped !== undefined) return reply;
  const { wrapped, ...changes } = buildWrappingToken(host, admitted, reply, { path: request.path, ttlSeconds });
  await host.recordFacts(changes, deadline);
  return { wrapped };
}
