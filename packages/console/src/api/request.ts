import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { type JsonObject, asObject, asString } from './fields.ts';

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface Credentials {
  readonly token?: string | undefined;
  /** With `session`, the session cookie authenticates the request. With `login`, the response may set that cookie. */
  readonly consoleMode?: 'login' | 'session' | undefined;
}

export interface RequestOptions extends Credentials {
  readonly method?: HttpMethod;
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
}

/** Sends an authenticated request. `path` is relative to `/v1/`. */
export type Requester = (path: string, options?: Omit<RequestOptions, keyof Credentials>) => Promise<ApiResponse>;

/** A failed API request. `status` is 0 if no response was received. */
export class ApiError extends Error {
  readonly status: number;
  /** The response's `X-Lockstep-Error` header, such as `sealed`. */
  readonly code: string | undefined;
  /** The response's `X-Lockstep-Subcode` header, such as `policy`. */
  readonly subcode: string | undefined;
  /** The response's JSON. It is empty if there is none. */
  readonly body: JsonObject;

  constructor(status: number, message: string, headers?: Headers, body?: unknown) {
    super(message);
    this.body = asObject(body);
    this.status = status;
    this.code = headers?.get('X-Lockstep-Error') ?? undefined;
    this.subcode = headers?.get('X-Lockstep-Subcode') ?? undefined;
  }
}

/** The node's origin, with a gateway's path prefix. The console's script is `ui/assets/NAME.js` below it. */
export const nodeUrl: string = import.meta.url.replace(/\/ui\/assets\/[^/]+$/, '');

/** Time for which reads are retried, to cover a leader election or node restart. */
const retryTimeoutMs = 20_000;
const retryDelayMs = 400;

/**
 * Calls the API of the node that served the console. `path` is relative to `/v1/`. Reads are retried while the cluster
 * is unavailable. Writes are never retried.
 */
export async function callApi(
  path: string,
  options: RequestOptions = {},
  onWait?: (isWaiting: boolean) => void,
): Promise<ApiResponse> {
  const isRead = (options.method ?? 'GET') === 'GET';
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
  const text = await response.text();
  if (text !== '') return parseResponse(parseExactJson(text));
  const warning = response.headers.get('X-Lockstep-Warning');
  return { ...parseResponse({}), warnings: warning === null ? [] : [warning] };
}

/** Sends one request, and returns the unread response. Throws an {@link ApiError} unless it is successful. */
export async function sendRequest(
  path: string,
  { method = 'GET', token, consoleMode, namespace = '', wrapTtl, query, body, signal }: RequestOptions,
): Promise<Response> {
  if (dotSegmentPattern.test(path)) throw new ApiError(400, 'paths must not contain "." or ".." segments');
  if (/[^ -~]/.test(namespace)) throw new ApiError(400, 'a namespace path must consist of ASCII characters');
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query ?? {})) if (value !== undefined) search.set(name, String(value));
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const response = await fetch(`${nodeUrl}/v1/${path}${search.size > 0 ? `?${search}` : ''}`, {
    method,
    headers: {
      'X-Vault-Request': 'true',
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
  }).catch((error: unknown) => {
    signal?.throwIfAborted();
    throw new ApiError(0, `no response from this node (${error instanceof Error ? error.message : 'unreachable'})`);
  });
  if (response.ok) return response;
  // A load balancer's error page is not JSON.
  const json: unknown = await response.json().catch(() => undefined);
  throw new ApiError(response.status, getErrorMessage(json, response.status), response.headers, json);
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

export function hasStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}
