import type { IncomingHttpHeaders } from 'node:http';
import { parseResponseJson } from './parse-json.ts';
import { listAddresses } from './address-selector.ts';
import { loadTlsMaterial, parseAddress, reloadCaPem } from './addresses.ts';
import {
  discardStaleResult,
  type RequestAttemptResult,
  RequestRetrier,
  type RequestAttemptParams,
} from './attempts.ts';
import type {
  AppliedOutcome,
  Client,
  ClientOptions,
  ErrorCode,
  ErrorSubcode,
  IssuedCertificate,
  JsonObject,
  Operation,
  RefusedOutcome,
} from './client.ts';
import { ConnectBackoff } from './connect-backoff.ts';
import { epochHeader } from './epoch-tracker.ts';
import { combineHttpRequests } from './http-batch.ts';
import {
  formatTimeout,
  sendHttpRequest,
  type HttpRequestResult,
  type HttpNodeConnectionPool,
  type HttpRequest,
  openHttpNodeConnectionPool,
  setTrustedCa,
  type StreamedHttpRequest,
  type TlsSettings,
} from './http-exchange.ts';
import { type WrapInfo, parseWrapInfo } from './wrap-info.ts';
import type { SelectProxy } from './proxy-tunnel.ts';

const defaultPort = 8200;

export interface HttpClientOptions extends ClientOptions {
  /** Name to verify in the nodes' certificates, if it differs from the host in their addresses. */
  readonly serverName?: string | undefined;
  /** Accepts any certificate. Anyone on the network path can then read the token. */
  readonly skipVerify?: boolean | undefined;
  /** By default, the client connects directly. It reads no proxy variables. */
  readonly selectProxy?: SelectProxy | undefined;
}

/**
 * Creates an HTTP client that connects on first use. The default port is 8200.
 *
 * @throws {TypeError} If `addresses` is empty or contains a malformed address.
 * @example
 * const client = openHttpClient({ addresses: ['a:8200', 'b:8200'], caFile: 'ca.pem', token });
 * const outcome = await client.request('read', 'secret/data/app');
 * client.close();
 */
export function openHttpClient(options: HttpClientOptions): Client {
  const attempts = new RequestRetrier(options);
  const transport = openHttpTransport(options);
  const send = <Data>(
    request: RequestParams,
    attemptContext: RequestAttemptParams,
  ): Promise<RequestAttemptResult<Data>> =>
    transport.send(buildHttpRequest(request, attemptContext), attemptContext, (response, node) =>
      parseResponse<Data>(response, node, request.path),
    );
  return {
    request: (operation, path, data, requestOptions = {}) =>
      attempts.run(operation, requestOptions, (attemptContext) =>
        send<JsonObject>({ operation, path, data }, attemptContext),
      ),
    issueCertificate: ({ mount = 'pki', role, ...fields }, requestOptions = {}) =>
      attempts.run('write', requestOptions, (attemptContext) =>
        send<IssuedCertificate>({ operation: 'write', path: `${mount}/issue/${role}`, data: fields }, attemptContext),
      ),
    close: transport.close,
  };
}

/** The connections to all nodes. */
export interface HttpTransport {
  /** Makes one attempt. It returns the result of `parseResult`, unless the node is in an earlier epoch. */
  readonly send: <Data>(
    request: HttpRequest,
    attemptContext: RequestAttemptParams,
    parseResult: (result: HttpRequestResult, node: HttpNodeConnectionPool) => RequestAttemptResult<Data>,
  ) => Promise<RequestAttemptResult<Data>>;
  readonly close: () => void;
}

export function openHttpTransport(options: HttpClientOptions): HttpTransport {
  const tls = loadTlsSettings(options);
  const nodes = listAddresses(options).map((text) => openHttpNodeConnectionPool(parseAddress(text, defaultPort), tls));
  const senders = nodes.map((node) => createSender(node, options));
  const send: HttpTransport['send'] = async (request, attemptContext, parseResult) => {
    const [node, sendRequest] = [nodes[attemptContext.address], senders[attemptContext.address]];
    if (node === undefined || sendRequest === undefined) throw new Error(`no address ${attemptContext.address}`);
    const response = await sendRequest(request);
    const result = parseResult(response, node);
    if (response.kind !== 'response' || attemptContext.epochs.accept(response.headers[epochHeader])) return result;
    // Retries would keep the connection alive. DNS or a load balancer may route a new one to the promoted region.
    for (const socket of Object.values(node.agent.freeSockets).flat()) socket?.destroy();
    return discardStaleResult(result, node.address.text);
  };
  return {
    send,
    close: () => {
      for (const { agent } of nodes) agent.destroy();
    },
  };
}

function createSender(
  node: HttpNodeConnectionPool,
  options: HttpClientOptions,
): (request: HttpRequest) => Promise<HttpRequestResult> {
  const backoff = new ConnectBackoff(options.connectBackoffMsMax ?? 0);
  const send = (request: HttpRequest | StreamedHttpRequest): Promise<HttpRequestResult> => {
    // An overloaded node refuses new connections, but serves the established ones.
    if (Object.keys(node.agent.freeSockets).length > 0) return sendHttpRequest(node, request);
    return backoff.run(() => {
      // The nodes may have moved to another CA since the last connection.
      setTrustedCa(node, reloadCaPem(options));
      return sendHttpRequest(node, request);
    }, request.signal);
  };
  return options.batch === false ? send : combineHttpRequests(send, node.address.text, options.batch?.delayMs);
}

/** Returns the settings for a connection to any of a client's nodes. */
export function loadTlsSettings(options: HttpClientOptions): TlsSettings {
  const { serverName, skipVerify = false, selectProxy } = options;
  return { ...loadTlsMaterial(options), skipVerify, selectProxy, ...(serverName === undefined ? {} : { serverName }) };
}

interface RequestParams {
  readonly operation: Operation;
  readonly path: string;
  readonly data: JsonObject | undefined;
}

const methods: { readonly [O in Operation]: string } = {
  read: 'GET',
  write: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  list: 'GET',
  scan: 'GET',
};

function buildHttpRequest({ operation, path, data }: RequestParams, attemptContext: RequestAttemptParams): HttpRequest {
  const takesBody = operation === 'write' || operation === 'patch';
  const headers = buildAttemptHeaders(attemptContext);
  headers['X-Vault-Request'] = 'true';
  if (takesBody) headers['Content-Type'] = operation === 'patch' ? 'application/merge-patch+json' : 'application/json';
  return {
    method: methods[operation],
    target: buildRequestTarget(path, takesBody ? {} : { ...data, ...buildListQuery(operation) }),
    headers,
    body: takesBody ? JSON.stringify(data ?? {}) : undefined,
    timeoutMs: attemptContext.timeoutMs,
    signal: attemptContext.signal,
  };
}

export function buildAttemptHeaders(attemptContext: RequestAttemptParams): { [name: string]: string } {
  const headers: { [name: string]: string } = {
    'X-Lockstep-Timeout': formatTimeout(attemptContext.timeoutMs),
  };
  if (attemptContext.token !== undefined) headers['X-Vault-Token'] = attemptContext.token.trim();
  if (attemptContext.namespace !== '') headers['X-Vault-Namespace'] = attemptContext.namespace;
  if (attemptContext.idempotencyKey !== undefined) headers['Idempotency-Key'] = attemptContext.idempotencyKey;
  if (attemptContext.wrapSeconds !== undefined) headers['X-Vault-Wrap-TTL'] = `${attemptContext.wrapSeconds}s`;
  if (attemptContext.epochs.text !== '') headers[epochHeader] = attemptContext.epochs.text;
  return headers;
}

/** Returns the query parameter that turns a GET into a list or a recursive scan. */
export function buildListQuery(operation: Operation): JsonObject {
  return operation === 'list' || operation === 'scan' ? { [operation]: true } : {};
}

/** Builds `/v1/<path>?<query>`, percent-encoding each path segment and query parameter. */
export function buildRequestTarget(path: string, query: JsonObject): string {
  // The server refuses a change at a path with a trailing slash. A list is selected by its query.
  const encoded = path
    .replace(/(?<!\/)\/+$/, '')
    .split('/')
    .map(encodeURIComponent)
    .join('/');
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    (Array.isArray(value) ? value : [value])
      .filter((item) => item !== undefined && item !== null)
      .map(
        (item) =>
          `${encodeURIComponent(name)}=${encodeURIComponent(typeof item === 'string' ? item : JSON.stringify(item))}`,
      ),
  );
  return `/v1/${encoded}${pairs.length === 0 ? '' : `?${pairs.join('&')}`}`;
}

/** Parses a response in Vault's format. */
export function parseResponse<Data>(
  result: HttpRequestResult,
  { address }: HttpNodeConnectionPool,
  path: string,
): RequestAttemptResult<Data> {
  if (result.kind === 'not-sent') return result;
  if (result.kind === 'lost') return { kind: 'unknown', message: result.message };
  const { status, headers, body } = result;
  const isJson = headers['content-type'] === 'application/json';
  const parsed = isJson && body.length > 0 ? parse<Data>(body) : {};
  if (parsed === undefined) return { kind: 'unknown', message: `${address.text} returned invalid JSON` };
  const code = headers['x-lockstep-error'];
  if (code !== undefined || (status >= 400 && parsed.errors !== undefined))
    return toFailedAttempt(
      typeof code === 'string' ? (code as ErrorCode) : statusToErrorCode(status),
      parsed.errors ?? [],
      getErrorDetails(headers),
    );
  const isEnveloped = parsed.request_id !== undefined;
  // sys/health uses non-2xx statuses to report the node's state. On other paths, such a status without Vault's JSON
  // envelope is a failure, possibly from a proxy.
  if (status >= 300 && !isEnveloped && !(isJson && path === 'sys/health'))
    return toFailedAttempt(inferErrorCode(status, headers), [`${address.text} returned status ${status}`], {});
  if (isForeignPage(headers))
    return { kind: 'unknown', message: `${address.text} returned a web page instead of an API response` };
  const warnings = parsed.warnings ?? [headers['x-lockstep-warning'] ?? []].flat();
  return {
    kind: 'applied',
    data: (isEnveloped ? (parsed.data ?? {}) : parsed) as Data,
    ...(parsed.auth === undefined || parsed.auth === null ? {} : { auth: parsed.auth }),
    ...(warnings.length === 0 ? {} : { warnings }),
    ...(parsed.wrap_info === undefined || parsed.wrap_info === null
      ? {}
      : { wrapped: parseWrapInfo(parsed.wrap_info) }),
    ...(parsed.lease_id === undefined || parsed.lease_id === '' ? {} : { lease: parseLease(parsed) }),
    ...(isJson || body.length === 0 ? {} : { raw: body }),
    address: address.text,
  };
}

interface Envelope<Data> {
  readonly request_id?: string;
  readonly data?: Data | null;
  readonly auth?: JsonObject | null;
  readonly warnings?: readonly string[] | null;
  readonly errors?: readonly string[];
  readonly wrap_info?: WrapInfo | null;
  readonly lease_id?: string;
  readonly lease_duration?: number;
  readonly renewable?: boolean;
}

function parseLease({ lease_id, lease_duration, renewable }: Envelope<unknown>): NonNullable<AppliedOutcome['lease']> {
  return { id: lease_id ?? '', durationSeconds: lease_duration ?? 0, isRenewable: renewable === true };
}

function parse<Data>(body: Buffer): Envelope<Data> | undefined {
  try {
    return parseResponseJson(body.toString('utf8')) as Envelope<Data>;
  } catch {
    // Discard the parse error, because its message may quote a secret from the body.
    return undefined;
  }
}

type ErrorDetails = Pick<RefusedOutcome, 'field' | 'retryAfterMs' | 'subcode'>;

function getErrorDetails(headers: { readonly [name: string]: unknown }): ErrorDetails {
  const field = headers['x-lockstep-field'];
  const subcode = headers['x-lockstep-subcode'];
  const retryAfterMs = Number(headers['retry-after']) * 1000;
  return {
    ...(typeof field === 'string' ? { field } : {}),
    ...(retryAfterMs > 0 ? { retryAfterMs } : {}),
    ...(typeof subcode === 'string' ? { subcode: subcode as ErrorSubcode } : {}),
  };
}

function toFailedAttempt(
  code: ErrorCode,
  errors: readonly string[],
  details: ErrorDetails,
): RequestAttemptResult<never> {
  // The server puts hints on separate lines; join them into one.
  const message = errors.join('; ').replaceAll('\n* ', '; ') || code;
  if (code === 'outcome-unknown' || code === 'internal') return { kind: 'unknown', code, message };
  return { kind: 'refused', code, message, ...details };
}

/**
 * Infers the error code of a response that is not in the API's format. A load balancer's 403 or 404 says nothing about a token,
 * a lease or a secret, so it counts as an outage. Only a node sends the epoch.
 */
function inferErrorCode(status: number, headers: IncomingHttpHeaders): ErrorCode {
  const code = statusToErrorCode(status);
  return !(epochHeader in headers) && ['denied', 'not-found', 'invalid-input'].includes(code) ? 'unavailable' : code;
}

/** A maintenance or sign-in page can have the status 200, and would be read as a secret without fields. */
function isForeignPage(headers: IncomingHttpHeaders): boolean {
  return !(epochHeader in headers) && headers['content-type']?.startsWith('text/html') === true;
}

/** Infers the error code of a response that lacks one, such as a proxy error or an HTTP parse error. */
function statusToErrorCode(status: number): ErrorCode {
  if (status === 403) return 'denied';
  if (status === 404) return 'not-found';
  if (status === 405) return 'unsupported-operation';
  if (status === 413) return 'too-large';
  if (status === 429) return 'rate-limited';
  return status < 500 ? 'invalid-input' : 'internal';
}
