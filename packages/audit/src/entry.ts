import type { AuthReply, Caller, Operation, Reply } from '@lockstep/contract/engine';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { auditedAsOne, auditedData } from './audited-data.ts';
import type { Fingerprints } from './fingerprint.ts';
import { hideTokens } from './hidden-tokens.ts';
import { strangerTextMax } from './limits.ts';
import { type LineForm, usualForm } from './line-form.ts';

// The members of an audit line in the shape that Vault's tools read. Plain: operation, path, ids, policies, display name,
// addresses, names of fields, numbers, booleans, error texts (which hold no secret). Fingerprinted: tokens, accessors, and every
// string in the data of request and answer. Of a caller who is not known, all data is one fingerprint, so that strangers can't
// fill the audit.

export interface AuditedRequest {
  readonly id: string;
  /** `unknown` where a door could not make one of the request. */
  readonly operation: Operation | 'unknown';
  readonly path: string;
  readonly data: JsonObject | undefined;
  readonly remoteAddress: string;
  readonly door: string;
  /** The token as it came, valid or not. */
  readonly token: Uint8Array | undefined;
  /** Undefined where no mount was found. */
  readonly mount: { readonly type: string; readonly point: string } | undefined;
  /** `root` unless said otherwise. */
  readonly namespace?: NamespaceId;
  /** Those that operators want to see, as `sys/config/auditing/request-headers` says. */
  readonly headers?: readonly AuditedHeader[];
}

export interface AuditedHeader {
  readonly name: string;
  readonly values: readonly string[];
  /** Shown as fingerprints. */
  readonly isHashed: boolean;
}

/** Who asked, once the token was looked up. */
export type AuditedCaller = Pick<Caller, 'accessor' | 'displayName' | 'policies'> & {
  readonly tokenType?: 'service' | 'batch';
  /** Empty for tokens that belong to nobody. */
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
 * `"auth":{…},"request":{…}`: to be made once for a request and used in both of its lines. Refuses with `too-large` data that is
 * nested too deeply.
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

/** `"response":{…}` or `"error":"…"`. A stranger is who asked without a token that is known. */
export function responsePart(
  fingerprints: Fingerprints,
  response: AuditedResponse,
  to: {
    readonly toStranger: boolean;
    /** Whether it answers a `list`. */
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

/** A path or an error: without tokens, and short where a stranger chose it. */
function auditedText(fingerprints: Fingerprints, text: string, isStrangers: boolean): string {
  const shown = hideTokens(fingerprints, text);
  if (!isStrangers || shown.length <= strangerTextMax) return shown;
  const rest = `${text.length} characters, ${fingerprints.ofBytes(Buffer.from(text))}`;
  return `${shown.slice(0, strangerTextMax)}… (${rest})`;
}

function accessorIn({ showsAccessors }: LineForm, fingerprints: Fingerprints, accessor: string): string {
  return showsAccessors ? accessor : fingerprints.ofText(accessor);
}

/** Undefined where there is none, so that the line doesn't have it. */
function auditedHeaders(fingerprints: Fingerprints, headers: readonly AuditedHeader[]): JsonObject | undefined {
  if (headers.length === 0) return undefined;
  return Object.fromEntries(
    headers.map(({ name, values, isHashed }) => [
      name,
      values.map((value) => (isHashed ? fingerprints.ofText(value) : hideTokens(fingerprints, value))),
    ]),
  );
}

/** A list may be long, and its names are of no interest to some. */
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

/** Vault's audit knows no `write`: it says `update`, also where a value is new. */
function operationName(operation: AuditedRequest['operation']): string {
  return operation === 'write' ? 'update' : operation;
}
