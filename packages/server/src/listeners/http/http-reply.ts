import type { Operation } from '@lockstep/contract/engine';
import { errorTable } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { WholeReply } from '../../request/door.ts';
import { type ErrorReply, isNothing, envelopeOf } from '../../request/reply-shape.ts';

/** A buffered HTTP response. An undefined body is sent as empty. */
export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array | undefined;
  /** Additional headers, as alternating names and values. */
  readonly headers: readonly string[];
}

/** The JSON content type. It must have no charset, because hvac compares the whole value before it parses `errors`. */
export const jsonType = 'application/json';

/** Converts a response to Vault's HTTP format. */
export function httpReply(operation: Operation, path: string, answer: WholeReply): HttpReply {
  const plain = usualReply(operation, path, answer);
  const own = answer.kind === 'reply' ? answer.reply.http : undefined;
  if (own === undefined) return plain;
  return { ...plain, status: own.status, headers: [...plain.headers, ...Object.entries(own.headers).flat()] };
}

function usualReply(operation: Operation, path: string, answer: WholeReply): HttpReply {
  if (answer.kind === 'error') return errorBody(answer);
  if (answer.kind === 'flat') return json(answer.status, answer.body);
  const { reply } = answer;
  if (reply.raw !== undefined) {
    if (reply.raw.body.length === 0) return empty;
    return { status: 200, contentType: reply.raw.contentType, body: reply.raw.body, headers: [] };
  }
  if (isNothing(operation, reply)) return errorBody({ kind: 'error', code: 'not-found', messages: [] });
  const told = [reply.data, reply.auth, reply.warnings, reply.lease, reply.wrapped];
  if (told.every((part) => part === undefined)) return empty;
  const envelope = envelopeOf(answer);
  // Old clients read these fields at the top level, new ones in `data`. Envelope fields take precedence.
  return json(200, repeatsDataAtTop(path) ? { ...reply.data, ...envelope } : envelope);
}

const empty: HttpReply = { status: 204, contentType: jsonType, body: undefined, headers: [] };

function json(status: number, body: JsonObject, headers: readonly string[] = []): HttpReply {
  return { status, contentType: jsonType, body: JSON.stringify(body), headers };
}

/**
 * Builds an error response. Headers carry the invalid field and the exact error code, since several codes share a
 * status.
 */
function errorBody(answer: ErrorReply): HttpReply {
  const headers = ['X-Lockstep-Error', answer.code];
  // The field name may come from the client, so send it only if it is a valid header value. The message always includes
  // it.
  if (answer.field !== undefined && /^[\u0021-\u007e]{1,256}$/.test(answer.field))
    headers.push('X-Lockstep-Field', answer.field);
  if (answer.retryAfterSeconds !== undefined) headers.push('Retry-After', String(Math.ceil(answer.retryAfterSeconds)));
  const status = errorTable[answer.code].http;
  // Join the messages: HashiCorp's client concatenates several without a separator, and others show only the first.
  const errors = answer.messages.length === 0 ? [] : [answer.messages.join('\n* ')];
  if (answer.body === undefined) return json(status, { errors }, headers);
  // Clients parse a deleted secret's 404 as a normal response with the metadata in `data`.
  const envelope = envelopeOf({ kind: 'reply', requestId: '', reply: { data: answer.body } });
  return json(status, errors.length === 0 ? envelope : { ...envelope, errors }, headers);
}

/** Returns whether Vault copies `data` to the top level for this path (its `injectDataIntoTopRoutes` list). */
function repeatsDataAtTop(path: string): boolean {
  return (
    path.startsWith('sys/') &&
    /^sys\/(?:audit|audit\/.*|audit-hash\/.*|auth|auth\/.*|config\/cors|config\/auditing\/request-headers|config\/auditing\/request-headers\/.*|capabilities|capabilities-self|capabilities-accessor|ha-status|key-status|mounts|mounts\/.*|policy|policy\/.*|rekey\/backup|rekey\/recovery-key-backup|rotate|rotate\/.*|remount|wrapping\/wrap)$/.test(
      path,
    )
  );
}
