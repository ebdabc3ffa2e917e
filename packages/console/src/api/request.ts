import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { type JsonObject, asObject, asString } from './fields.ts';
import {
  buildStateHeaders,
  isChange,
  parseState,
  type Precondition,
  type Seen,
  type SeenState,
  unknownState,
} from './precondition.ts';

export interface Credentials {
  readonly token?: string | undefined;
  /** With `session`, the session cookie authenticates the request. With `login`, the response may set that cookie. */
  readonly consoleMode?: 'login' | 'session' | undefined;
}

/** Every request except a GET must name its precondition. So must a GET that issues a credential. */
type Operation =
  | { readonly method?: 'GET'; readonly precondition?: SeenState | { readonly exempt: 'issuance' } }
  | { readonly method: 'POST' | 'PUT' | 'PATCH' | 'DELETE'; readonly precondition: Precondition };

export type RequestOptions = Credentials & Operation & RequestSettings;

interface RequestSettings {
  /** True if the caller shows the response's warnings as part of its result. Otherwise the layout shows them. */
  readonly showsOwnWarnings?: true;
  /** Path of the namespace, such as `team/dev`. Empty or absent for the root namespace. */
  readonly namespace?: string | undefined;
  /** Wraps the response in a single-use token with this TTL, such as `30m`. */
  readonly wrapTtl?: string;
  readonly query?: { readonly [name: string]: string | number | undefined };
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** A parsed API response. `data` is empty if the response has none. */
export interface ApiResponse {
  readonly data: JsonObject;
  readonly auth: JsonObject | undefined;
  readonly wrapInfo: JsonObject | undefined;
  readonly leaseId: string;
  readonly leaseSeconds: number;
  readonly isRenewable: boolean;
  readonly warnings: readonly string[];
  /** The precondition for a change that is based on this read. */
  readonly state: SeenState;
}

/** Sends an authenticated request. `path` is relative to `/v1/`. */
export type Requester = (path: string, options?: Operation & RequestSettings) => Promise<ApiResponse>;

/** A failed API request. `status` is 0 if no response was received. */
export class ApiError extends Error {
  readonly status: number;
  /** The response's `X-Lockstep-Error` header, such as `sealed`. */
  readonly code: string | undefined;
  /** The response's `X-Lockstep-Subcode` header, such as `policy`. */
  readonly subcode: string | undefined;
  /** The response's JSON. It is empty if there is none. */
  readonly body: JsonObject;
  /** For a 404, the precondition that the object is still absent. */
  readonly state: SeenState;

  constructor(status: number, message: string, headers?: Headers, body?: unknown) {
    super(message);
    this.body = asObject(body);
    this.status = status;
    this.state = parseState(headers);
    this.code = headers?.get('X-Lockstep-Error') ?? undefined;
    this.subcode = headers?.get('X-Lockstep-Subcode') ?? undefined;
  }
}

/** The node's origin, with a gateway's path prefix. The console's script is `ui/assets/NAME.js` below it. */
export const nodeUrl: string = import.meta.url.replace(/\/ui\/assets\/[^/]+$/, '');

/** Time for which reads are retried, to cover a leader election or node restart. */
const retryTimeoutMs = 20_000;
const retryDelayMs = 400;

const staleMessage = 'Nothing was done, because someone has changed this since the page showed it.';

/** The later lines of these refusals name options of the CLI. Each value replaces those lines. */
const endingsBySubcode: ReadonlyMap<string, string> = new Map([
  ['required-field', 'it was not saved'],
  ['needs-invited-by', 'if she did, enter the inviting team'],
  ['needs-auth-mount', 'enter the auth mount at which the person logs in'],
]);

/**
 * Calls the API of the node that served the console. `path` is relative to `/v1/`. Reads are retried while the cluster
 * is unavailable. A write is never retried, nor is a GET with a precondition, which may issue a credential.
 */
export async function callApi(
  path: string,
  options: RequestOptions = {},
  onWait?: (isWaiting: boolean) => void,
): Promise<ApiResponse> {
  const isRead = (options.method ?? 'GET') === 'GET' && options.precondition === undefined;
  const startedMs = performance.now();
  for (;;) {
    try {
      const response = await callApiOnce(path, options);
      onWait?.(false);
      return response;
    } catch (error) {
      const isTransient = hasStatus(error, 0, 472, 502, 503, 504) && !isNamespaceLocked(error);
      if (!isTransient) onWait?.(false);
      if (!isTransient || !isRead || performance.now() - startedMs > retryTimeoutMs) throw error;
      onWait?.(true);
      await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
      options.signal?.throwIfAborted();
    }
  }
}

/** As in OpenBao, a locked namespace returns 503, like an outage. */
function isNamespaceLocked(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'namespace-locked';
}

/**
 * Matches `.` and `..` path segments. Browsers resolve these even if percent-encoded, so a crafted link could request a
 * path other than the one displayed.
 */
const dotSegmentPattern = /(^|\/)(\.|%2e){1,2}(\/|$)/i;

async function callApiOnce(path: string, options: RequestOptions): Promise<ApiResponse> {
  const response = await sendRequest(path, options);
  const text = await response.text().catch((error: unknown) => throwNoResponse(error, options));
  const state = parseState(response.headers);
  if (text !== '') return { ...parseResponse(parseExactJson(text)), state };
  const warning = response.headers.get('X-Lockstep-Warning');
  return { ...parseResponse({}), warnings: warning === null ? [] : [warning], state };
}

/** Sends one request, and returns the unread response. Throws an {@link ApiError} unless it is successful. */
export async function sendRequest(path: string, options: RequestOptions): Promise<Response> {
  const { method = 'GET', precondition, token, consoleMode, namespace = '', wrapTtl, query, body, signal } = options;
  if (dotSegmentPattern.test(path)) throw new ApiError(400, 'paths must not contain "." or ".." segments');
  if (/[^ -~]/.test(namespace)) throw new ApiError(400, 'a namespace path must consist of ASCII characters');
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query ?? {})) if (value !== undefined) search.set(name, String(value));
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const response = await fetch(`${nodeUrl}/v1/${path}${search.size > 0 ? `?${search}` : ''}`, {
    method,
    headers: {
      'X-Vault-Request': 'true',
      ...buildStateHeaders(precondition),
      ...(token === undefined ? {} : { 'X-Vault-Token': token }),
      ...(consoleMode === undefined ? {} : { 'X-Lockstep-Console': consoleMode }),
      ...(namespace === '' ? {} : { 'X-Vault-Namespace': namespace }),
      ...(wrapTtl === undefined ? {} : { 'X-Vault-Wrap-TTL': wrapTtl }),
      ...(body === undefined ? {} : { 'Content-Type': contentType }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    ...(signal === undefined ? {} : { signal }),
    credentials: consoleMode === undefined ? 'omit' : 'same-origin',
    cache: 'no-store',
  }).catch((error: unknown) => throwNoResponse(error, options));
  if (response.ok) return response;
  // A load balancer's error page is not JSON.
  const json: unknown = await response.json().catch(() => undefined);
  const { status, headers } = response;
  if (headers.get('X-Lockstep-Subcode') === 'stale') throw new ApiError(status, staleMessage, headers, json);
  const isUnknown = isOutcomeUnknown(status, headers.get('X-Lockstep-Error') ?? undefined);
  const text = getErrorMessage(json, status);
  const ending = endingsBySubcode.get(headers.get('X-Lockstep-Subcode') ?? '');
  const message = ending === undefined ? text : `${text.split('\n')[0]}; ${ending}`;
  throw new ApiError(status, isUnknown ? describeUnknownOutcome(message, options) : message, headers, json);
}

/** Reports whether a request that failed with the `status` and `code` of an {@link ApiError} may have taken effect. */
export function isOutcomeUnknown(status: number, code: string | undefined): boolean {
  // A gateway's error, which has no code, does not tell whether the request reached a node.
  return status === 0 || status === 409 || code === 'internal' || (status >= 500 && code === undefined);
}

function throwNoResponse(error: unknown, options: RequestOptions): never {
  options.signal?.throwIfAborted();
  const message = `no response from this node (${error instanceof Error ? error.message : 'unreachable'})`;
  throw new ApiError(0, describeUnknownOutcome(message, options));
}

function describeUnknownOutcome(message: string, { precondition }: RequestOptions): string {
  if (!isChange(precondition)) return message;
  return `The request may or may not have taken effect: ${message}. Check the result before you try again.`;
}

export function parseResponse(json: unknown): ApiResponse {
  const all = isJsonObject(json) ? json : {};
  const { data, auth, warnings, wrap_info: wrapInfo } = all;
  return {
    // Some `sys/` endpoints return their fields at the top level instead of under `data`.
    data: isJsonObject(data) ? data : 'request_id' in all ? {} : all,
    auth: isJsonObject(auth) ? auth : undefined,
    wrapInfo: isJsonObject(wrapInfo) ? wrapInfo : undefined,
    leaseId: asString(all['lease_id']),
    leaseSeconds: Number(all['lease_duration'] ?? 0),
    isRenewable: all['renewable'] === true,
    warnings: Array.isArray(warnings) ? warnings.map(String) : [],
    state: unknownState,
  };
}

function getErrorMessage(json: unknown, status: number): string {
  const errors = isJsonObject(json) ? json['errors'] : undefined;
  const text = Array.isArray(errors) ? errors.map(String).join('; ') : '';
  if (text !== '') return text;
  return status === 404 ? 'not found' : `request failed with status ${status}`;
}

/** Percent-encodes each segment of a path, because names may contain `?`, `#` and `%`. */
export function encodePath(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

/** Reports whether the server refused to create an object because it exists. */
export function isAlreadyCreated(error: unknown): boolean {
  return error instanceof ApiError && error.subcode === 'exists';
}

/** Reports whether the server refused a change because the state that it named has changed. */
export function isStale(error: unknown): boolean {
  return error instanceof ApiError && error.subcode === 'stale';
}

/** Reads only the state of a path. It is unknown if the token may not read the path. */
export async function readState(request: Requester, path: string, signal?: AbortSignal): Promise<SeenState> {
  try {
    return (await request(path, { signal })).state;
  } catch (error) {
    if (error instanceof ApiError && hasStatus(error, 400, 403, 404)) return error.state;
    throw error;
  }
}

/** Reads the data of a path, with its state. */
export async function readSeen(request: Requester, path: string, signal?: AbortSignal): Promise<Seen<JsonObject>> {
  const { data, state } = await request(path, { signal });
  return { value: data, state };
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}
