import type { AuthReply, Caller, Operation, Reply } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { NamespaceView } from '@lockstep/contract/namespace-view';
import { serializeAsSingleHmac, serializeWithHashedValues, type UnhashedAuditFields } from './audited-data.ts';
import type { AuditHasher } from './audit-hasher.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import { unauthenticatedAuditFieldLengthMax } from './limits.ts';
import { type AuditLineFormat, defaultLineFormat } from './line-format.ts';

// Formats audit entries in Vault's layout.
//
// - Replaced by HMACs: tokens, accessors and all strings in request and response data, except in the fields that
// the mount excludes.
// - Logged as is: operations, paths, IDs, policies, display names, addresses, field names, numbers, booleans and error
// messages.
//
// An unauthenticated client's data is logged as a single HMAC, to stop such clients from filling the log.

export interface AuditedRequest {
  readonly id: string;
  /** Requested operation, or `unknown` if the listener could not determine it. */
  readonly operation: Operation | 'unknown';
  readonly path: string;
  readonly data: JsonObject | undefined;
  readonly remoteAddress: string;
  readonly transport: string;
  /** The token that the client presented, whether valid or not. */
  readonly token: Uint8Array | undefined;
  /** The mount that matched the path, if any. */
  readonly mount: { readonly type: string; readonly point: string } | undefined;
  /** Namespace of the request, to which `path` is relative. Undefined if the request failed before it was resolved. */
  readonly namespace?: Pick<NamespaceView, 'id' | 'path'> | undefined;
  /** Request headers selected for auditing in `sys/config/auditing/request-headers`. */
  readonly headers?: readonly AuditedHeader[];
  /** Fields of `data` to log without hashing. */
  readonly nonHmac?: UnhashedAuditFields | undefined;
}

export interface AuditedHeader {
  readonly name: string;
  readonly values: readonly string[];
  /** Whether the header values are logged as HMACs instead of plain text. */
  readonly isHashed: boolean;
}

/** Identity of an authenticated caller, from the token lookup. */
export type AuditedCaller = Pick<Caller, 'accessor' | 'displayName' | 'policies'> & {
  readonly tokenType?: 'service' | 'batch';
  /** Identity entity of the token. Empty if it has none. */
  readonly entityId?: string;
};

export type AuditedResponse =
  | {
      readonly kind: 'succeeded';
      readonly data: JsonObject | undefined;
      readonly auth: AuthReply | undefined;
      readonly leaseId?: string | undefined;
      readonly wrapped?: Reply['wrapped'];
      /** Fields of `data` to log without hashing. */
      readonly nonHmac?: UnhashedAuditFields | undefined;
    }
  | {
      readonly kind: 'refused';
      readonly error: string;
      /**
       * The role and user of a failed login, and the failure reason that is hidden from the client. Never contains a
       * secret or an unverified name.
       */
      readonly login?: { readonly role: string; readonly user: string; readonly reason: string } | undefined;
    };

/**
 * Formats the `auth` and `request` JSON members, which the request line and the response line share.
 *
 * @param caller - Undefined for an unauthenticated request.
 * @throws {LockstepError} `too-large` if the data is nested too deeply.
 */
export function formatAuditRequest(
  fingerprints: AuditHasher,
  request: AuditedRequest,
  caller: AuditedCaller | undefined,
  form: AuditLineFormat = defaultLineFormat,
): string {
  const token = request.token === undefined ? undefined : fingerprints.hashBytes(request.token);
  const accessor = caller === undefined ? undefined : formatAccessor(form, fingerprints, caller.accessor);
  const auth =
    caller === undefined
      ? '{}'
      : JSON.stringify({
          client_token: token,
          accessor,
          display_name: caller.displayName,
          policies: caller.policies,
          token_policies: caller.policies,
          token_type: caller.tokenType,
          entity_id: caller.entityId === '' ? undefined : caller.entityId,
        });
  const head = JSON.stringify({
    id: request.id,
    operation: toVaultOperation(request.operation),
    mount_point: request.mount?.point,
    mount_type: request.mount?.type,
    client_token: token,
    client_token_accessor: accessor,
    namespace: { id: request.namespace?.id ?? rootNamespace, path: request.namespace?.path || undefined },
    path: sanitizeText(fingerprints, request.path, caller === undefined),
    remote_address: request.remoteAddress,
    transport: request.transport,
    headers: formatHeaders(fingerprints, request.headers ?? []),
  });
  const toJson = caller === undefined ? serializeAsSingleHmac : serializeWithHashedValues;
  const data = request.data === undefined ? '' : `,"data":${toJson(fingerprints, request.data, request.nonHmac)}`;
  return `"auth":${auth},"request":${head.slice(0, -1)}${data}}`;
}

/** Formats the `response` JSON member, or the `error` member for a rejected request. */
export function formatAuditResponse(
  fingerprints: AuditHasher,
  response: AuditedResponse,
  options: {
    readonly isUnauthenticated: boolean;
    /** Whether this is the response to a `list` operation. */
    readonly isList?: boolean;
    readonly form?: AuditLineFormat;
  },
): string {
  const { isUnauthenticated, isList = false, form = defaultLineFormat } = options;
  if (response.kind === 'refused') {
    const error = `"error":${JSON.stringify(sanitizeText(fingerprints, response.error, isUnauthenticated))}`;
    if (response.login === undefined) return error;
    return `${error},"login_failure":${JSON.stringify(response.login, ['role', 'user', 'reason'])}`;
  }
  const { auth, leaseId, wrapped, nonHmac } = response;
  const data = isList && form.elidesLists ? elideList(response.data) : response.data;
  const members: string[] = [];
  if (auth !== undefined) members.push(`"auth":${JSON.stringify(formatAuth(fingerprints, auth, form))}`);
  if (leaseId !== undefined) members.push(`"secret":${JSON.stringify({ lease_id: leaseId })}`);
  const toJson = isUnauthenticated ? serializeAsSingleHmac : serializeWithHashedValues;
  if (data !== undefined) members.push(`"data":${toJson(fingerprints, data, nonHmac)}`);
  if (wrapped !== undefined) members.push(`"wrap_info":${JSON.stringify(formatWrapInfo(fingerprints, wrapped, form))}`);
  return `"response":{${members.join(',')}}`;
}

/** Replaces tokens in a path or error message with their HMACs. Truncates the text if the client is unauthenticated. */
function sanitizeText(fingerprints: AuditHasher, text: string, isUnauthenticated: boolean): string {
  const sanitized = replaceTokensWithHmacs(fingerprints, text);
  if (!isUnauthenticated || sanitized.length <= unauthenticatedAuditFieldLengthMax) return sanitized;
  const rest = `${text.length} characters, ${fingerprints.hashBytes(Buffer.from(text))}`;
  return `${sanitized.slice(0, unauthenticatedAuditFieldLengthMax)}… (${rest})`;
}

function formatAccessor({ showsAccessors }: AuditLineFormat, fingerprints: AuditHasher, accessor: string): string {
  return showsAccessors ? accessor : fingerprints.hashText(accessor);
}

/** Formats the audited headers. Returns undefined if there are none, so that the field is omitted. */
function formatHeaders(fingerprints: AuditHasher, headers: readonly AuditedHeader[]): JsonObject | undefined {
  if (headers.length === 0) return undefined;
  return Object.fromEntries(
    headers.map(({ name, values, isHashed }) => [
      name,
      values.map((value) => (isHashed ? fingerprints.hashText(value) : replaceTokensWithHmacs(fingerprints, value))),
    ]),
  );
}

/** Replaces `keys` and `key_info` in a list response with their entry counts. */
function elideList(data: JsonObject | undefined): JsonObject | undefined {
  if (data === undefined) return undefined;
  const { keys, key_info: info, ...rest } = data;
  return {
    ...rest,
    ...(Array.isArray(keys) ? { keys: keys.length } : {}),
    ...(isObject(info) ? { key_info: Object.keys(info).length } : {}),
  };
}

function formatWrapInfo(
  fingerprints: AuditHasher,
  wrapped: NonNullable<Reply['wrapped']>,
  form: AuditLineFormat,
): JsonObject {
  const { token, accessor, ttlSeconds, createdMs, path, wrappedAccessor } = wrapped;
  return {
    ttl: ttlSeconds,
    token: fingerprints.hashText(token),
    accessor: formatAccessor(form, fingerprints, accessor),
    creation_time: new Date(createdMs).toISOString(),
    creation_path: path,
    ...(wrappedAccessor === undefined ? {} : { wrapped_accessor: formatAccessor(form, fingerprints, wrappedAccessor) }),
  };
}

function formatAuth(fingerprints: AuditHasher, auth: AuthReply, form: AuditLineFormat): JsonObject {
  if (auth.mfaRequirement !== undefined) {
    const { requestId, constraints } = auth.mfaRequirement;
    const enforcements = constraints.map(({ name }) => name);
    return { mfa_requirement: { mfa_request_id: fingerprints.hashText(requestId), enforcements } };
  }
  return {
    client_token: fingerprints.hashText(auth.clientToken),
    accessor: formatAccessor(form, fingerprints, auth.accessor),
    policies: auth.policies,
    token_policies: auth.policies,
    metadata: Object.fromEntries(
      Object.entries(auth.metadata).map(([name, value]) => [name, fingerprints.hashText(value)]),
    ),
    num_uses: auth.numUses,
    token_type: auth.tokenType,
    token_ttl: auth.leaseDurationSeconds,
  };
}

/** Maps `write` to `update`, the name in Vault's audit log, even if the write creates a value. */
function toVaultOperation(operation: AuditedRequest['operation']): string {
  return operation === 'write' ? 'update' : operation;
}
