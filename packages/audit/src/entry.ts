import type { AuthReply, Caller, Operation, Reply } from '@lockstep/contract/engine';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { auditedAsOne, auditedData } from './audited-data.ts';
import type { Fingerprints } from './fingerprint.ts';
import { hideTokens } from './hidden-tokens.ts';
import { strangerTextMax } from './limits.ts';
import { type LineForm, usualForm } from './line-form.ts';

// Formats audit entries in Vault's layout. Operations, paths, IDs, policies, display names, addresses, field names,
// numbers, booleans and error messages (which contain no secrets) are logged as is. Tokens, accessors and all strings
// in request and response data are replaced by fingerprints (HMACs). An unauthenticated client's data becomes a single
// fingerprint, so that it cannot fill the audit log.

export interface AuditedRequest {
  readonly id: string;
  /** Requested operation, or `unknown` if the listener could not determine it. */
  readonly operation: Operation | 'unknown';
  readonly path: string;
  readonly data: JsonObject | undefined;
  readonly remoteAddress: string;
  readonly door: string;
  /** The token that the client presented, whether valid or not. */
  readonly token: Uint8Array | undefined;
  /** The mount that matched the path, if any. */
  readonly mount: { readonly type: string; readonly point: string } | undefined;
  /** Namespace of the request. Defaults to `root`. */
  readonly namespace?: NamespaceId;
  /** Request headers selected for auditing in `sys/config/auditing/request-headers`. */
  readonly headers?: readonly AuditedHeader[];
}

export interface AuditedHeader {
  readonly name: string;
  readonly values: readonly string[];
  /** Whether the header values are logged as fingerprints. */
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
      readonly kind: 'answered';
      readonly data: JsonObject | undefined;
      readonly auth: AuthReply | undefined;
      readonly leaseId?: string | undefined;
      readonly wrapped?: Reply['wrapped'];
    }
  | { readonly kind: 'refused'; readonly error: string };

/**
 * Formats the `auth` and `request` JSON members, which the request line and the response line share.
 *
 * @param caller - Undefined for an unauthenticated request.
 * @throws {LockstepError} `too-large` if the data is nested too deeply.
 */
export function requestPart(
  fingerprints: Fingerprints,
  request: AuditedRequest,
  caller: AuditedCaller | undefined,
  form: LineForm = usualForm,
): string {
  const token = request.token === undefined ? undefined : fingerprints.ofBytes(request.token);
  const accessor = caller === undefined ? undefined : accessorIn(form, fingerprints, caller.accessor);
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
    operation: operationName(request.operation),
    mount_point: request.mount?.point,
    mount_type: request.mount?.type,
    client_token: token,
    client_token_accessor: accessor,
    namespace: { id: request.namespace ?? rootNamespace },
    path: auditedText(fingerprints, request.path, caller === undefined),
    remote_address: request.remoteAddress,
    door: request.door,
    headers: auditedHeaders(fingerprints, request.headers ?? []),
  });
  const toJson = caller === undefined ? auditedAsOne : auditedData;
  const data = request.data === undefined ? '' : `,"data":${toJson(fingerprints, request.data)}`;
  return `"auth":${auth},"request":${head.slice(0, -1)}${data}}`;
}

/** Formats the `response` JSON member, or the `error` member for a rejected request. */
export function responsePart(
  fingerprints: Fingerprints,
  response: AuditedResponse,
  to: {
    readonly toStranger: boolean;
    /** Whether this is the response to a `list` operation. */
    readonly isList?: boolean;
    readonly form?: LineForm;
  },
): string {
  const { toStranger, isList = false, form = usualForm } = to;
  if (response.kind === 'refused')
    return `"error":${JSON.stringify(auditedText(fingerprints, response.error, toStranger))}`;
  const { auth, leaseId, wrapped } = response;
  const data = isList && form.elidesLists ? elided(response.data) : response.data;
  const members: string[] = [];
  if (auth !== undefined) members.push(`"auth":${JSON.stringify(auditedAuth(fingerprints, auth, form))}`);
  if (leaseId !== undefined) members.push(`"secret":${JSON.stringify({ lease_id: leaseId })}`);
  if (data !== undefined) members.push(`"data":${(toStranger ? auditedAsOne : auditedData)(fingerprints, data)}`);
  if (wrapped !== undefined)
    members.push(`"wrap_info":${JSON.stringify(auditedWrapping(fingerprints, wrapped, form))}`);
  return `"response":{${members.join(',')}}`;
}

/** Fingerprints the tokens in a path or error message, and truncates it if the client is unauthenticated. */
function auditedText(fingerprints: Fingerprints, text: string, isStrangers: boolean): string {
  const shown = hideTokens(fingerprints, text);
  if (!isStrangers || shown.length <= strangerTextMax) return shown;
  const rest = `${text.length} characters, ${fingerprints.ofBytes(Buffer.from(text))}`;
  return `${shown.slice(0, strangerTextMax)}… (${rest})`;
}

function accessorIn({ showsAccessors }: LineForm, fingerprints: Fingerprints, accessor: string): string {
  return showsAccessors ? accessor : fingerprints.ofText(accessor);
}

/** Formats the audited headers. Returns undefined if there are none, so that the field is omitted. */
function auditedHeaders(fingerprints: Fingerprints, headers: readonly AuditedHeader[]): JsonObject | undefined {
  if (headers.length === 0) return undefined;
  return Object.fromEntries(
    headers.map(({ name, values, isHashed }) => [
      name,
      values.map((value) => (isHashed ? fingerprints.ofText(value) : hideTokens(fingerprints, value))),
    ]),
  );
}

/** Replaces `keys` and `key_info` in a list response with their entry counts. */
function elided(data: JsonObject | undefined): JsonObject | undefined {
  if (data === undefined) return undefined;
  const { keys, key_info: info, ...rest } = data;
  return {
    ...rest,
    ...(Array.isArray(keys) ? { keys: keys.length } : {}),
    ...(isObject(info) ? { key_info: Object.keys(info).length } : {}),
  };
}

function auditedWrapping(
  fingerprints: Fingerprints,
  wrapped: NonNullable<Reply['wrapped']>,
  form: LineForm,
): JsonObject {
  const { token, accessor, ttlSeconds, createdMs, path, wrappedAccessor } = wrapped;
  return {
    ttl: ttlSeconds,
    token: fingerprints.ofText(token),
    accessor: accessorIn(form, fingerprints, accessor),
    creation_time: new Date(createdMs).toISOString(),
    creation_path: path,
    ...(wrappedAccessor === undefined ? {} : { wrapped_accessor: accessorIn(form, fingerprints, wrappedAccessor) }),
  };
}

function auditedAuth(fingerprints: Fingerprints, auth: AuthReply, form: LineForm): JsonObject {
  return {
    client_token: fingerprints.ofText(auth.clientToken),
    accessor: accessorIn(form, fingerprints, auth.accessor),
    policies: auth.policies,
    token_policies: auth.policies,
    metadata: Object.fromEntries(
      Object.entries(auth.metadata).map(([name, value]) => [name, fingerprints.ofText(value)]),
    ),
    num_uses: auth.numUses,
    token_type: auth.tokenType,
    token_ttl: auth.leaseDurationSeconds,
  };
}

/** Maps `write` to `update`, the name in Vault's audit log, even if the write creates a value. */
function operationName(operation: AuditedRequest['operation']): string {
  return operation === 'write' ? 'update' : operation;
}
