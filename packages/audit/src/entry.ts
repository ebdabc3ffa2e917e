import type { AuthReply, Operation, Reply } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import { type Fields, isObject } from '@lockstep/contract/fields';
import type { AuditedDelivery } from '@lockstep/contract/implied-login';
import type { JsonObject } from '@lockstep/contract/json';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { NamespaceView } from '@lockstep/contract/namespace-view';
import type { UserDataLocation } from '@lockstep/contract/secret-fields';
import {
  type AuditedCaller,
  type AuditedWorkload,
  formatAccessor,
  formatCallerAuth,
  formatIssuedAuth,
} from './audited-auth.ts';
import {
  serializeRequestData,
  serializeTopLevelFields,
  serializeWithHashedValues,
  type UnhashedAuditFields,
} from './audited-data.ts';
import { serializeDeliveries } from './audited-deliveries.ts';
import type { AuditHasher } from './audit-hasher.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import { auditedTextLengthMax, unauthenticatedAuditFieldLengthMax } from './limits.ts';
import { type AuditLineFormat, defaultLineFormat } from './line-format.ts';

/** Maximum logged characters of a header value. It fits the User-Agent of any real client. */
const auditedHeaderLengthMax = 512;
/** Maximum logged values of one header. Further ones share one HMAC. */
const auditedHeaderValuesMax = 8;
/** Maximum logged warnings. Further ones share one HMAC. A combined request has fewer items. */
const auditedWarningsMax = 64;

// Formats audit entries in Vault's layout. test/compatibility/audit-format compares them with Vault's.
//
// - Replaced by HMACs: tokens, accessors, all strings in request and response data, and the numbers in request data and
// in the users' data of a response, except in the fields that the mount excludes.
// - Logged as is: operations, paths, IDs, policies, display names, token metadata, addresses, field names, booleans,
// warnings and error messages.
//
// Everything that a client chooses has a bounded size. The bounds are much lower for an unauthenticated client, to stop
// such clients from filling the log. No entry has the length of a hashed value.

export interface AuditedRequest {
  readonly id: string;
  /** Requested operation: `create` for a write whose target does not exist, `unknown` for an unsupported method. */
  readonly operation: Operation | 'create' | 'unknown';
  readonly path: string;
  readonly data: JsonObject | undefined;
  /** The fields that the request's route declares, if it has one. */
  readonly declaredFields?: Fields | undefined;
  readonly remoteAddress: string;
  readonly remotePort?: number | undefined;
  readonly transport: string;
  /** The token that the client presented, whether valid or not. */
  readonly token: Uint8Array | undefined;
  /** Whether the request passed the policy check or needs none. Undefined if it failed before that check. */
  readonly isAllowed?: boolean | undefined;
  /** Policies of the caller's entity and groups. */
  readonly identityPolicies?: readonly string[] | undefined;
  /** The mount that matched the path, if any. Its path is relative to the namespace. */
  readonly mount: { readonly type: string; readonly path: string; readonly accessor?: string | undefined } | undefined;
  /** Namespace of the request, to which `path` is relative. Undefined if the request failed before it was resolved. */
  readonly namespace?: NamespaceView | undefined;
  readonly wrapTtlSeconds?: number | undefined;
  /** Request headers selected for auditing. */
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

export type AuditedResponse = AuditedReply | AuditedRefusal;

interface AuditedReply {
  readonly kind: 'succeeded';
  readonly data: JsonObject | undefined;
  readonly auth: AuthReply | undefined;
  readonly leaseId?: string | undefined;
  readonly wrapped?: Reply['wrapped'];
  readonly warnings?: readonly string[] | undefined;
  /** Fields of `data` to log without hashing. */
  readonly nonHmac?: UnhashedAuditFields | undefined;
  /** The part of `data` whose numbers are hashed. */
  readonly userData?: UserDataLocation | undefined;
  /** The status of a response with a raw body. */
  readonly httpStatus?: number | undefined;
  readonly login?: AuditedLogin | undefined;
  readonly deliveries?: readonly AuditedDelivery[];
  /** See `computePollId`. */
  readonly pollId?: string | undefined;
}

/** A step of a login that succeeded. */
export interface AuditedLogin extends LoginRoleAndUser {
  /** The issued token, even if the response wraps it. */
  readonly auth: AuthReply | undefined;
  readonly workload?: AuditedWorkload | undefined;
}

export interface AuditedRefusal {
  readonly kind: 'refused';
  /** The error's code and message. */
  readonly error: string;
  /** The text that Vault logs for this error, if queries depend on it. `error` is then logged as `error_detail`. */
  readonly vaultError?: string | undefined;
  /**
   * The role and user of a failed login, and the failure reason that is hidden from the client. Never contains a
   * secret or an unverified name.
   */
  readonly login?: { readonly role: string; readonly user: string; readonly reason: string } | undefined;
}

/** Formats the two entries of one request for one line format, as JSON members without the outer braces. */
export class AuditEntryFormatter {
  readonly #fingerprints: AuditHasher;
  readonly #form: AuditLineFormat;
  readonly #isUnauthenticated: boolean;
  readonly #isList: boolean;
  /** JSON members that both entries have. Each ends with a comma, or is empty. */
  readonly #auth: string;
  readonly #mount: string;
  /** The `request` member. */
  readonly #request: string;
  /** The part of that member before its data. */
  #requestHead = '';

  /**
   * @param caller - Undefined for an unauthenticated request.
   * @throws {LockstepError} `too-large` if the data is nested too deeply.
   */
  constructor(
    fingerprints: AuditHasher,
    request: AuditedRequest,
    caller: AuditedCaller | undefined,
    form: AuditLineFormat = defaultLineFormat,
  ) {
    this.#fingerprints = fingerprints;
    this.#form = form;
    this.#isUnauthenticated = caller === undefined;
    this.#isList = request.operation === 'list' || request.operation === 'scan';
    const { isAllowed, identityPolicies } = request;
    const token = request.token === undefined ? undefined : fingerprints.hashBytes(request.token);
    const accessor = formatAccessor(fingerprints, caller?.accessor ?? '', form);
    if (caller === undefined) this.#auth = isAllowed === true ? publicRouteAuth : '';
    else {
      const auth = formatCallerAuth(fingerprints, caller, { token, accessor, isAllowed, identityPolicies });
      this.#auth = `"auth":${auth},${this.#formatLogin(caller.login, caller.workload)}`;
    }
    this.#mount = formatMount(request);
    this.#request = this.#formatRequestMember(request, { id: caller?.entityId || undefined, token, accessor });
  }

  /** @param refusal - The error of a request that was refused before its request entry was written. */
  formatRequest(refusal?: AuditedRefusal): string {
    return this.#auth + this.#request + (refusal === undefined ? '' : this.#formatError(refusal));
  }

  /** @throws {LockstepError} `too-large` if the data is nested too deeply. */
  formatResponse(response: AuditedResponse): string {
    if (response.kind === 'refused') return this.#formatRefusal(response);
    const fingerprints = this.#fingerprints;
    const { auth, leaseId, warnings = [], wrapped, data, login, deliveries, pollId } = response;
    const issued = auth === undefined ? undefined : JSON.stringify(formatIssuedAuth(fingerprints, auth, this.#form));
    let members = this.#mount;
    if (issued !== undefined) members += `"auth":${issued},`;
    if (leaseId !== undefined) members += `"secret":${JSON.stringify({ lease_id: leaseId })},`;
    if (data !== undefined) members += `"data":${this.#formatResponseData(data, response)},`;
    if (deliveries !== undefined) members += `"deliveries":${serializeDeliveries(fingerprints, deliveries)},`;
    // A warning can quote the names of unknown fields, so only a client that has proven its identity gets them logged.
    if (warnings.length > 0 && (!this.#isUnauthenticated || auth !== undefined))
      members += `"warnings":${JSON.stringify(this.#formatList(warnings, auditedWarningsMax, (text) => this.#sanitize(text)))},`;
    if (wrapped !== undefined) {
      const info = formatWrapInfo(fingerprints, { ...wrapped, path: this.#sanitize(wrapped.path) }, this.#form);
      members += `"wrap_info":${JSON.stringify(info)},`;
    }
    const identity = login === undefined ? this.#auth : this.#formatLoginAuth(login, issued);
    // `deliveries` says more than the hashed data of the request, which the request entry has.
    const request = deliveries === undefined ? this.#request : `${this.#requestHead}}`;
    const poll = pollId === undefined ? '' : `,"poll_id":"${pollId}"`;
    return `${identity}${request},"response":{${members.slice(0, -1)}}${poll}`;
  }

  #formatResponseData(data: JsonObject, { nonHmac, userData, httpStatus }: AuditedReply): string {
    // The node's own numbers are added after the hashing, which may cover every number of `data`.
    let own = this.#isList && this.#form.elidesLists ? countListEntries(data) : undefined;
    if (httpStatus !== undefined) own = { ...own, http_status_code: httpStatus };
    const rest = own === undefined ? data : omitFields(data, own);
    const json = this.#isUnauthenticated
      ? serializeTopLevelFields(this.#fingerprints, rest, nonHmac, { userData })
      : serializeWithHashedValues(this.#fingerprints, rest, nonHmac, userData);
    if (own === undefined) return json;
    const parts = [json, JSON.stringify(own)].filter((part) => part !== '{}');
    return `{${parts.map((part) => part.slice(1, -1)).join()}}`;
  }

  /** As in Vault, the response entry of a login describes the new token instead of the caller. */
  #formatLoginAuth({ auth, role, user, workload }: AuditedLogin, issued: string | undefined): string {
    if (auth === undefined || auth.mfaRequirement !== undefined) return this.#formatLogin({ role, user });
    const json = issued ?? JSON.stringify(formatIssuedAuth(this.#fingerprints, auth, this.#form));
    return `"auth":${json},${this.#formatLogin({ role: auth.login?.role || role, user: auth.login?.user || user }, workload)}`;
  }

  #formatLogin({ role = '', user = '' }: LoginRoleAndUser = {}, workload?: AuditedWorkload): string {
    if (role === '' && user === '' && workload === undefined) return '';
    const login = {
      role: this.#sanitize(role),
      user: this.#sanitize(user),
      spiffe_id: workload && this.#sanitize(workload.spiffeId),
      host: workload?.host && this.#sanitize(workload.host),
    };
    return `"login":${JSON.stringify(login)},`;
  }

  #formatRequestMember(
    request: AuditedRequest,
    client: Record<'id' | 'token' | 'accessor', string | undefined>,
  ): string {
    const { operation, path, namespace, data = {} } = request;
    const head = JSON.stringify({
      id: request.id,
      operation: operation === 'write' ? 'update' : operation,
      client_id: client.id,
      client_token: client.token,
      client_token_accessor: client.accessor,
      namespace: formatNamespace(namespace),
      path: this.#sanitize(path) + (this.#isList && !path.endsWith('/') ? '/' : ''),
      remote_address: request.remoteAddress,
      remote_port: request.remotePort,
      wrap_ttl: request.wrapTtlSeconds,
      transport: request.transport,
      headers: this.#formatHeaders(request.headers ?? []),
    });
    const json = this.#isUnauthenticated
      ? serializeTopLevelFields(this.#fingerprints, data, request.nonHmac, {
          userData: 'all',
          requestFields: request.declaredFields ?? {},
        })
      : serializeRequestData(this.#fingerprints, data, request.nonHmac, request.declaredFields);
    this.#requestHead = `"request":{${this.#mount}${head.slice(1, -1)}`;
    return `${this.#requestHead}${json === '{}' ? '' : `,"data":${json}`}}`;
  }

  #formatRefusal(refusal: AuditedRefusal): string {
    const data = `"data":{"error":"${this.#fingerprints.hashTextUncached(refusal.error)}"}`;
    const auth = this.#isUnauthenticated ? '' : this.#auth;
    const members = `${auth}${this.#request},"response":{${this.#mount}${data}}${this.#formatError(refusal)}`;
    if (refusal.login === undefined) return members;
    return `${members},"login_failure":${JSON.stringify(refusal.login, ['role', 'user', 'reason'])}`;
  }

  #formatError({ error, vaultError }: AuditedRefusal): string {
    const json = JSON.stringify(this.#sanitize(error));
    return vaultError === undefined
      ? `,"error":${json}`
      : `,"error":${JSON.stringify(vaultError)},"error_detail":${json}`;
  }

  #formatHeaders(headers: readonly AuditedHeader[]): JsonObject | undefined {
    if (headers.length === 0) return undefined;
    return Object.fromEntries(
      headers.map(({ name, values, isHashed }) => [
        name,
        this.#formatList(values, auditedHeaderValuesMax, (value) =>
          isHashed ? this.#fingerprints.hashText(value) : this.#sanitize(value, auditedHeaderLengthMax),
        ),
      ]),
    );
  }

  /** Formats the first `countMax` texts, and adds one HMAC of any others. */
  #formatList(texts: readonly string[], countMax: number, format: (text: string) => string): readonly string[] {
    if (texts.length <= countMax) return texts.map(format);
    const others = this.#fingerprints.hashTextUncached(JSON.stringify(texts.slice(countMax)));
    return [...texts.slice(0, countMax).map(format), others];
  }

  /** Replaces tokens in a text with their HMACs. Truncates a long text, and then adds the HMAC of all of it. */
  #sanitize(text: string, authenticatedLengthMax = auditedTextLengthMax): string {
    const lengthMax = this.#isUnauthenticated ? unauthenticatedAuditFieldLengthMax : authenticatedLengthMax;
    const sanitized = replaceTokensWithHmacs(this.#fingerprints, text);
    if (sanitized.length <= lengthMax) return sanitized;
    return `${sanitized.slice(0, lengthMax)}… (${this.#fingerprints.hashTextUncached(text)})`;
  }
}

const publicRouteAuth = '"auth":{"policy_results":{"allowed":true},"token_type":"default"},';

export function formatNamespace(namespace: NamespaceView | undefined): JsonObject {
  return {
    id: namespace?.id ?? rootNamespace,
    path: namespace?.path || undefined,
    // A search by an ancestor's administrator needs these, because a later namespace can have the same path.
    ancestor_ids: namespace !== undefined && namespace.ancestors.length > 1 ? namespace.ancestors.slice(1) : undefined,
  };
}

function formatMount({ mount, namespace }: AuditedRequest): string {
  if (mount === undefined) return '';
  const json = JSON.stringify({
    mount_point: (namespace?.path ?? '') + mount.path,
    mount_type: mount.type,
    mount_accessor: mount.accessor,
    mount_class: mount.path.startsWith('auth/') ? 'auth' : 'secret',
  });
  return `${json.slice(1, -1)},`;
}

/** Returns the entry counts that replace `keys` and `key_info` in a list response. */
function countListEntries({ keys, key_info: info }: JsonObject): JsonObject {
  return {
    ...(Array.isArray(keys) ? { keys: keys.length } : {}),
    ...(isObject(info) ? { key_info: Object.keys(info).length } : {}),
  };
}

function omitFields(data: JsonObject, omitted: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(data).filter(([name]) => !Object.hasOwn(omitted, name)));
}

function formatWrapInfo(
  fingerprints: AuditHasher,
  wrapped: NonNullable<Reply['wrapped']>,
  form: AuditLineFormat,
): JsonObject {
  const { token, accessor, ttlSeconds, createdMs, path, wrappedAccessor = '' } = wrapped;
  return {
    ttl: ttlSeconds,
    token: fingerprints.hashText(token),
    accessor: formatAccessor(fingerprints, accessor, form),
    creation_time: new Date(createdMs).toISOString(),
    creation_path: path,
    wrapped_accessor: formatAccessor(fingerprints, wrappedAccessor, form),
  };
}
