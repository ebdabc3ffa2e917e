import type { IncomingMessage } from 'node:http';
import type { Operation } from '@lockstep/contract/engine';
import { errorTable } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { isReadOperation } from '@lockstep/contract/operation';
import { policyWarningPrefixes } from '@lockstep/contract/policy-name';
import type { UnaryResponse } from '../../request/api-request.ts';
import { type ErrorReply, isEmptyReadResult, buildResponseEnvelope } from '../../request/response-format.ts';
import { buildSessionHeader } from './console-session.ts';
import type { RequestHead } from './http-request.ts';
import { enforceVaultIndexHeader, formatVaultIndexHeader, type VaultIndexHeaderInputs } from './state-index.ts';

/** A buffered HTTP response. An undefined body is sent as empty. */
export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array | undefined;
  /** Additional headers, as alternating names and values. */
  readonly headers: readonly string[];
}

/** The JSON content type. It must have no charset, because hvac compares the whole value before it parses `errors`. */
export const jsonContentType = 'application/json';

/** Converts an API response to HTTP, enforcing `X-Vault-Index` on reads and returning it on writes. */
export function buildReply(
  { stateIndex }: { readonly stateIndex: VaultIndexHeaderInputs | undefined },
  request: IncomingMessage,
  known: RequestHead['known'] | undefined,
  apiResponse: UnaryResponse,
): HttpReply {
  const operation = known?.operation ?? 'read';
  const isRead = isReadOperation(operation);
  const checkedResponse =
    isRead && stateIndex !== undefined ? enforceVaultIndexHeader(apiResponse, stateIndex, request) : apiResponse;
  const reply = toHttpReply(operation, known?.path ?? '', checkedResponse);
  // Only responses to writes carry `X-Vault-Index`, which clients send back to read their own writes.
  const isWritten = !isRead && apiResponse.kind === 'reply';
  const index = isWritten && stateIndex !== undefined ? ['X-Vault-Index', formatVaultIndexHeader(stateIndex)] : [];
  return { ...reply, headers: [...reply.headers, ...index, ...buildSessionHeader(known, apiResponse)] };
}

/** Converts a response to Vault's HTTP format. */
export function toHttpReply(operation: Operation, path: string, response: UnaryResponse): HttpReply {
  const plain = addStateHeader(buildDefaultReply(operation, path, response), response);
  const overrides = response.kind === 'reply' ? response.reply.http : undefined;
  if (overrides === undefined) return plain;
  return {
    ...plain,
    status: overrides.status,
    headers: [...plain.headers, ...Object.entries(overrides.headers).flat()],
  };
}

function addStateHeader(reply: HttpReply, response: UnaryResponse): HttpReply {
  if (response.kind === 'flat' || response.stateToken === undefined) return reply;
  return { ...reply, headers: [...reply.headers, 'X-Lockstep-State', response.stateToken] };
}

function buildDefaultReply(operation: Operation, path: string, response: UnaryResponse): HttpReply {
  if (response.kind === 'error') return buildErrorReply(response);
  if (response.kind === 'flat') return buildJsonReply(response.status, response.body);
  const { reply } = response;
  if (reply.raw !== undefined) {
    // The body has no place for warnings.
    const headers = toWarningHeaders(reply.warnings ?? []);
    if (reply.raw.body.length === 0) return { ...empty, headers };
    return { status: 200, contentType: reply.raw.contentType, body: reply.raw.body, headers };
  }
  if (isEmptyReadResult(operation, reply)) return buildErrorReply({ kind: 'error', code: 'not-found', messages: [] });
  if ([reply.data, reply.auth, reply.lease, reply.wrapped].every((part) => part === undefined)) {
    const { warnings } = reply;
    if (warnings === undefined) return empty;
    // Tools often create a role before its policy, and some accept only Vault's 204.
    if (warnings.length === 1 && policyWarningPrefixes.some((prefix) => warnings[0]?.startsWith(prefix)))
      return { ...empty, headers: toWarningHeaders(warnings) };
  }
  const envelope = buildResponseEnvelope(response);
  // Old clients read these fields at the top level, new ones in `data`. Envelope fields take precedence.
  const body = repeatsDataAtTop(path) ? { ...reply.data, ...envelope } : envelope;
  return buildJsonReply(200, body, reply.etag === undefined ? [] : ['ETag', reply.etag]);
}

function toWarningHeaders(warnings: readonly string[]): readonly string[] {
  return warnings.flatMap((warning) => ['X-Lockstep-Warning', warning.replaceAll(/[^ -~]/g, '?')]);
}

const empty: HttpReply = { status: 204, contentType: jsonContentType, body: undefined, headers: [] };

function buildJsonReply(status: number, body: JsonObject, headers: readonly string[] = []): HttpReply {
  return { status, contentType: jsonContentType, body: JSON.stringify(body), headers };
}

/**
 * Builds an error response. Headers carry the invalid field, the exact error code and the subcode, since several errors
 * share a status.
 */
function buildErrorReply(response: ErrorReply): HttpReply {
  const headers = ['X-Lockstep-Error', response.code];
  // The field name may come from the client. Omit the header if the name is not a valid header value.
  if (response.field !== undefined && /^[\u0021-\u007e]{1,256}$/.test(response.field))
    headers.push('X-Lockstep-Field', response.field);
  if (response.subcode !== undefined) headers.push('X-Lockstep-Subcode', response.subcode);
  if (response.retryAfterSeconds !== undefined)
    headers.push('Retry-After', String(Math.ceil(response.retryAfterSeconds)));
  const needsVaultStatus = response.subcode === 'unknown-pki-reference' || response.subcode === 'missing-cluster-path';
  const status = needsVaultStatus ? 500 : errorTable[response.code].http;
  // Join the messages into one. HashiCorp's client prints several without a separator, and others show only the first.
  const errors = response.messages.length === 0 ? [] : [response.messages.join('\n* ')];
  if (response.body === undefined) return buildJsonReply(status, { errors }, headers);
  // Clients parse a deleted secret's 404 as a normal response with the metadata in `data`.
  const envelope = buildResponseEnvelope({ kind: 'reply', requestId: '', reply: { data: response.body } });
  return buildJsonReply(status, errors.length === 0 ? envelope : { ...envelope, errors }, headers);
}

/** Returns whether Vault copies `data` to the top level for this path. */
function repeatsDataAtTop(path: string): boolean {
  return path.startsWith('sys/') && dataAtTopPaths.test(path);
}

/** Vault's `injectDataIntoTopRoutes` list, as regular expressions for the part of a path after `sys/`. */
const dataAtTopPatterns = [
  'audit',
  'audit/.*',
  'audit-hash/.*',
  'auth',
  'auth/.*',
  'config/cors',
  'config/auditing/request-headers',
  'config/auditing/request-headers/.*',
  'capabilities',
  'capabilities-self',
  'capabilities-accessor',
  'ha-status',
  'key-status',
  'mounts',
  'mounts/.*',
  'policy',
  'policy/.*',
  'rekey/backup',
  'rekey/recovery-key-backup',
  'rotate',
  'rotate/.*',
  'remount',
  'wrapping/wrap',
];
const dataAtTopPaths = new RegExp(`^sys/(?:${dataAtTopPatterns.join('|')})$`);
