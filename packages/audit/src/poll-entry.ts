import { type AuditedCaller, formatAccessor } from './audited-auth.ts';
import type { AuditHasher } from './audit-hasher.ts';
import { type AuditedRequest, formatNamespace } from './entry.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import type { AuditLineFormat } from './line-format.ts';

/** Hexadecimal digits of a poll ID. They make 96 bits, and only the cluster can compute them. */
const pollIdLength = 24;

/** An authenticated write that has changed and delivered nothing. */
export interface AuditedPoll {
  readonly request: AuditedRequest;
  readonly caller: AuditedCaller;
}

/**
 * Returns an ID that is equal for polls whose full lines would say the same, apart from the time, the request's ID and
 * the client's port. All nodes compute the same ID.
 *
 * @param content - The poll's data and result, in a canonical form. It may contain secrets.
 */
export function computePollId(hasher: AuditHasher, { request, caller }: AuditedPoll, content: string): string {
  const { namespace, path, remoteAddress, transport, headers, identityPolicies } = request;
  const origin = [caller, identityPolicies, formatNamespace(namespace), path, remoteAddress, transport, headers];
  // A client can have any text hashed, but no text has the byte 0xff in UTF-8.
  const bytes = Buffer.from(` ${JSON.stringify(origin)}${content}`);
  bytes[0] = 0xff;
  return hasher.hashBytes(bytes).slice(-pollIdLength);
}

/**
 * Formats the only entry of a poll that repeats an earlier one, as JSON members without the outer braces. It has the
 * fields that a search returns. The full lines with the same `poll_id` have the others.
 */
export function formatPollEntry(
  hasher: AuditHasher,
  { request, caller }: AuditedPoll,
  pollId: string,
  form: AuditLineFormat,
): string {
  const sanitize = (text = ''): string | undefined => replaceTokensWithHmacs(hasher, text) || undefined;
  return JSON.stringify({
    auth: {
      accessor: formatAccessor(hasher, caller.accessor, form),
      display_name: caller.displayName || undefined,
      entity_id: caller.entityId || undefined,
    },
    login: { role: sanitize(caller.login?.role), user: sanitize(caller.login?.user) },
    request: {
      id: request.id,
      operation: 'update',
      namespace: formatNamespace(request.namespace),
      path: request.path,
      remote_address: request.remoteAddress,
    },
    poll_id: pollId,
  }).slice(1, -1);
}
