import type { Token } from '@lockstep/auth/token/lookup';
import type { Reply } from '@lockstep/contract/engine';
import { wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import type { ApiRequest } from '../../../request/api-request.ts';
import { buildResponseEnvelope } from '../../../request/response-format.ts';

/**
 * Formats the reply for Vault's legacy unwrap method, a read of `cubbyhole/response`. Clients such as the Ruby gem
 * expect the wrapped response as a JSON string. Other replies are returned unchanged.
 */
export function formatLegacyUnwrapReply(request: ApiRequest, token: Token | undefined, reply: Reply): Reply {
  const { operation, path, requestId } = request;
  // Recognize a wrapping token by its single use. An ordinary single-use token cannot have cubbyhole data to read,
  // because writing that data would have consumed its only use.
  if (token?.numUses !== 1 || operation !== 'read' || path !== `cubbyhole/${wrappedResponsePath}`) return reply;
  if (reply.data === undefined) return reply;
  return { data: { response: JSON.stringify(buildResponseEnvelope({ kind: 'reply', requestId, reply: reply.data })) } };
}
