import type { Token } from '@lockstep/auth/token/lookup';
import type { Reply } from '@lockstep/contract/engine';
import { wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import type { ApiRequest } from '../../request/api-request.ts';
import { buildEnvelope } from '../../request/response-format.ts';

/**
 * The older way to unwrap, which the Ruby gem uses: a wrapping token reads `cubbyhole/response` and expects the wrapped HTTP response as
 * JSON text. Every other reply is returned unchanged.
 */
export function formatLegacyUnwrapReply(request: ApiRequest, token: Token | undefined, reply: Reply): Reply {
  const { operation, path, requestId } = request;
  // Treat a single-use token as a wrapping token: it cannot have written the value itself, because that would have
  // consumed its only use.
  if (token?.numUses !== 1 || operation !== 'read' || path !== `cubbyhole/${wrappedResponsePath}`) return reply;
  if (reply.data === undefined) return reply;
  return { data: { response: JSON.stringify(buildEnvelope({ kind: 'reply', requestId, reply: reply.data })) } };
}
