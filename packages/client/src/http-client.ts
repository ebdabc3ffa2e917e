import type { IncomingHttpHeaders } from 'node:http';
import { parseResponseJson } from './parse-json.ts';
import { createCaReloader, loadTlsMaterial } from './addresses.ts';
import {
  discardStaleResult,
  type RequestAttemptResult,
  RequestRetrier,
  type RequestAttemptParams,
} from './attempts.ts';
import { CertificateCombiner } from './certificate-combiner.ts';
import type {
  AppliedOutcome,
  Client,
  ClientOptions,
  ErrorCode,
  ErrorSubcode,
  IssuedCertificate,
  JsonObject,
  Operation,
  Outcome,
  RefusedOutcome,
  RequestOptions,
} from './client.ts';
import { ConnectBackoff } from './connect-backoff.ts';
import { EndpointConnections } from './endpoints/endpoint-connections.ts';
import { parseObject } from './endpoints/endpoint-list.ts';
import { EndpointPool } from './endpoints/endpoint-pool.ts';
import type { HealthResponse, ReadHealth } from './endpoints/endpoint-prober.ts';
import { createLookup, type Endpoint } from './endpoints/endpoint.ts';
import { probeTimeoutMs, silenceMsMax } from './endpoints/limits.ts';
import { isNodePath } from './endpoints/node-paths.ts';
import { epochHeader, type EpochTracker } from './epoch-tracker.ts';
import { hasJsonType, isForeignResponse } from './foreign-response.ts';
import { combineHttpRequests } from './http-batch.ts';
import {
  formatTimeout,
  type HttpHeaders,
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

export interface HttpClientOptions extends ClientOptions {
  /** Name to verify in the nodes' certificates, if it differs from the host in their addresses. */
  readonly serverName?: string | undefined;
  /** Accepts any certificate. Anyone on the network path can then read the token. */
  readonly skipVerify?: boolean | undefined;
  /** By default, the client connects directly. It reads no proxy variables. */
  readonly selectProxy?: SelectProxy | undefined;
  /**
   * Headers for a gateway, such as an identity-aware proxy. They go only to the configured addresses, so the client
   * learns no others.
   */
  readonly gatewayHeaders?: HttpHeaders | undefined;
  /** The `User-Agent` header, which the audit log records. By default, none is sent. */
  readonly userAgent?: string | undefined;
  /** The pool of another open HTTP client with the same addresses and CA. Both clients then move together. */
  readonly endpoints?: EndpointPool;
}

export interface HttpClient extends Client {
  readonly endpoints: EndpointPool;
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
export function openHttpClient(options: HttpClientOptions): HttpClient {
  const transport = openHttpTransport(options);
  const attempts = new RequestRetrier(options, transport.endpoints);
  const send = <Data>(
    request: RequestParams,
    attemptContext: RequestAttemptParams,
  ): Promise<RequestAttemptResult<Data>> =>
    transport.send(buildHttpRequest(request, attemptContext, options.userAgent), attemptContext, (response, node) =>
      parseResponse<Data>(response, node, request.path),
    );
  const certificates = new CertificateCombiner(options, attempts, (path, items, attempt) =>
    send({ operation: 'write', path, data: undefined, items }, attempt),
  );
  const request = <Data>(
    operation: Operation,
    path: string,
    data?: JsonObject,
    requestOptions: RequestOptions = {},
  ): Promise<Outcome<Data>> => {
    const sendAlone = (fields: JsonObject | undefined, own: RequestOptions): Promise<Outcome<Data>> =>
      attempts.run(
        operation,
        own,
        (attempt) => send<Data>({ operation, path, data: fields }, attempt),
        isNodePath(path),
      );
    const combined =
      operation === 'write'
        ? certificates.tryAdd({ path, data: data ?? {}, options: requestOptions, sendAlone })
        : undefined;
    return combined ?? sendAlone(data, requestOptions);
  };
  return {
    request,
    issueCertificate: ({ mount = 'pki', role, ...fields }, requestOptions) =>
      request<IssuedCertificate>('write', `${mount}/issue/${role}`, fields, requestOptions),
    endpoints: transport.endpoints,
    close: transport.close,
  };
}

/** The connections to all nodes. */
export interface HttpTransport {
  readonly endpoints: EndpointPool;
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
  const readHealth: ReadHealth = (endpoint, query, mayWait) =>
    connections.use(endpoint, (one) => readHttpHealth(mayWait ? one.send : one.sendAlone, query, endpoints.epochs));
  const endpoints = options.endpoints ?? new EndpointPool(options, 'http', readHealth);
  // The last readable CA and a backoff outlast a dropped connection.
  const reloadCa = createCaReloader(options, tls.ca);
  const backoffs = new WeakMap<Endpoint, ConnectBackoff>();
  const connections = new EndpointConnections(endpoints, (endpoint) => {
    const backoff = backoffs.get(endpoint) ?? new ConnectBackoff(options.connectBackoffMsMax ?? 0);
    backoffs.set(endpoint, backoff);
    return createConnection(openEndpoint(endpoint, tls), backoff, reloadCa, options);
  });
  return {
    endpoints,
    send: (request, { endpoint, epochs }, parseResult) =>
      connections.use(endpoint, async ({ node, send }) => {
        const response = await send(request);
        const result = parseResult(response, node);
        if (response.kind !== 'response' || epochs.accept(response.headers[epochHeader])) return result;
        // Retries would keep the connection alive. DNS or a load balancer may route a new one to the promoted region.
        for (const socket of Object.values(node.agent.freeSockets).flat()) socket?.destroy();
        return discardStaleResult(result, node.address.text);
      }),
    close: () => {
      if (options.endpoints === undefined) endpoints.close();
      connections.close();
    },
  };
}

/** Creates the keep-alive connections of an endpoint. They open on first use. */
export function openEndpoint(endpoint: Endpoint, tls: TlsSettings): HttpNodeConnectionPool {
  return openHttpNodeConnectionPool(endpoint.address, { ...tls, lookup: createLookup(endpoint) });
}

type Send = (request: HttpRequest) => Promise<HttpRequestResult>;

/** Implements {@link ReadHealth} for the endpoint to which `send` connects. */
export async function readHttpHealth(
  send: Send,
  query: JsonObject,
  epochs: EpochTracker,
): Promise<HealthResponse | undefined> {
  const target = buildRequestTarget('sys/health', query);
  const headers = { 'X-Vault-Request': 'true' };
  const result = await send({
    method: 'GET',
    target,
    headers,
    body: undefined,
    timeoutMs: probeTimeoutMs,
    isBackground: true,
  });
  if (result.kind !== 'response' || !epochs.accept(result.headers[epochHeader])) return undefined;
  return { status: result.status, body: parseObject(result.body.toString('utf8')) };
}

interface HttpConnection {
  readonly node: HttpNodeConnectionPool;
  /** Combines concurrent requests, unless batches are off. */
  readonly send: Send;
  readonly sendAlone: Send;
  readonly close: () => void;
}

function createConnection(
  node: HttpNodeConnectionPool,
  backoff: ConnectBackoff,
  reloadCa: () => string | undefined,
  options: HttpClientOptions,
): HttpConnection {
  const sendAlone = (request: HttpRequest | StreamedHttpRequest): Promise<HttpRequestResult> => {
    // An overloaded node refuses new connections, but serves the established ones.
    if (Object.keys(node.agent.freeSockets).length > 0) return sendHttpRequest(node, request);
    return backoff.run(() => {
      // The nodes may have moved to another CA since the last connection.
      setTrustedCa(node, reloadCa());
      return sendHttpRequest(node, { ...request, connectTimeoutMs: silenceMsMax });
    }, request.signal);
  };
  const { batch } = options;
  const send = batch === false ? sendAlone : combineHttpRequests(sendAlone, node.address.text, batch?.delayMs);
  return { node, send, sendAlone, close: () => node.agent.destroy() };
}

/** Returns the settings for a connection to any of a client's nodes. */
export function loadTlsSettings(options: HttpClientOptions): TlsSettings {
  const { serverName, skipVerify = false, selectProxy, gatewayHeaders } = options;
  return {
    ...loadTlsMaterial(options),
    skipVerify,
    selectProxy,
    gatewayHeaders,
    ...(serverName === undefined ? {} : { serverName }),
  };
}

interface RequestParams {
  readonly operation: Operation;
  readonly path: string;
  readonly data: JsonObject | undefined;
  /** The bodies of a combined request, which replace `data`. */
  readonly items?: readonly JsonObject[];
}

const methods: { readonly [O in Operation]: string } = {
  read: 'GET',
  write: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  list: 'GET',
  scan: 'GET',
};

function buildHttpRequest(
  { operation, path, data, items }: RequestParams,
  attemptContext: RequestAttemptParams,
  userAgent: string | undefined,
): HttpRequest {
  const takesBody = operation === 'write' || operation === 'patch';
  const headers = buildAttemptHeaders(attemptContext);
  headers['X-Vault-Request'] = 'true';
  if (userAgent !== undefined) headers['User-Agent'] = userAgent;
  if (takesBody) headers['Content-Type'] = operation === 'patch' ? 'application/merge-patch+json' : 'application/json';
  return {
    method: methods[operation],
    target: buildRequestTarget(path, takesBody ? {} : { ...data, ...buildListQuery(operation) }),
    headers,
    body: takesBody ? JSON.stringify(items ?? data ?? {}) : undefined,
    timeoutMs: attemptContext.timeoutMs,
    signal: attemptContext.signal,
    callCount: attemptContext.callCount,
    onProgress: attemptContext.onProgress,
  };
}

export function buildAttemptHeaders(attemptContext: RequestAttemptParams): { [name: string]: string } {
  const headers: { [name: string]: string } = {
    'X-Lockstep-Timeout': formatTimeout(attemptContext.timeoutMs),
  };
  if (attemptContext.token !== undefined) headers['X-Vault-Token'] = attemptContext.token.trim();
  if (attemptContext.namespace !== '') headers['X-Vault-Namespace'] = attemptContext.namespace;
  if (attemptContext.idempotencyKey !== undefined) {
    headers['Idempotency-Key'] = attemptContext.idempotencyKey;
    headers['X-Lockstep-Attempt'] = String(attemptContext.attemptNumber);
  }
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
  const isJson = hasJsonType(headers);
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
    return parseBareStatus(status, headers, `${address.text} returned status ${status}`);
  if (isForeignResponse(result, path))
    return {
      kind: 'unknown',
      message: `the response of ${address.text} is not from Lockstep's HTTP API; check the address, and any proxy in front of the node`,
    };
  const warnings = parsed.warnings ?? [headers['x-lockstep-warning'] ?? []].flat();
  return {
    kind: 'applied',
    data: (isEnveloped ? (parsed.data ?? {}) : parsed) as Data,
    ...(parsed.auth === undefined || parsed.auth === null ? {} : { auth: parsed.auth }),
    ...(warnings.length === 0 ? {} : { warnings }),
    ...(headers.etag === undefined ? {} : { etag: headers.etag }),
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
 * Classifies a response that is not in the API's format. A load balancer's 403 or 404 says nothing about a token,
 * a lease or a secret, so it counts as an outage. Only a node sends the epoch.
 */
function parseBareStatus(status: number, headers: IncomingHttpHeaders, message: string): RequestAttemptResult<never> {
  const code = statusToErrorCode(status);
  const isProxy = !(epochHeader in headers);
  // The proxy may have passed the request on, so this is a lost response.
  if (isProxy && [408, 409, 502, 503, 504].includes(status)) return { kind: 'unknown', message };
  const isOutage = isProxy && ['denied', 'not-found', 'invalid-input'].includes(code);
  return toFailedAttempt(isOutage ? 'unavailable' : code, [message], {});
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
