import type { KeyObject } from 'node:crypto';
import {
  Agent as PlainAgent,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestOptions,
  request as plainRequest,
} from 'node:http';
import { Agent as TlsAgent, request as tlsRequest } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import { getErrorCode } from '@lockstep/contract/errors';
import type { Address } from './addresses.ts';
import { responseBytesMax, socketsPerNodeMax } from './limits.ts';
import { acceptPinnedKey } from './pinned-key.ts';
import { type SelectProxy, useProxy } from './proxy-tunnel.ts';

export interface HttpNodeConnectionPool {
  readonly address: Address;
  readonly agent: PlainAgent;
  readonly gatewayHeaders?: HttpHeaders | undefined;
}

/** Called when the connection is ready or a part of the response has arrived, and for each heartbeat of the node. */
export type ProgressListener = (kind: 'transfer' | 'heartbeat') => void;

export type HttpHeaders = { readonly [name: string]: string };

export interface TlsSettings {
  readonly ca: string | undefined;
  /** Name to verify in the server certificate, if different from the host. */
  readonly serverName?: string;
  readonly skipVerify?: boolean;
  /** The public key of a server that is accepted even if its certificate is not. */
  readonly pinnedKey?: KeyObject | undefined;
  /** PEM client certificate for mutual TLS. Requires `key`. */
  readonly cert?: string;
  readonly key?: string;
  readonly selectProxy?: SelectProxy | undefined;
  /** Resolves the host of a direct connection. */
  readonly lookup?: LookupFunction;
  /** Headers that every request has, for a gateway in front of the node. */
  readonly gatewayHeaders?: HttpHeaders | undefined;
}

/** Creates a keep-alive connection pool for one node. */
export function openHttpNodeConnectionPool(address: Address, tls: TlsSettings): HttpNodeConnectionPool {
  const agent = createAgent(address, tls);
  const proxy = tls.selectProxy?.(address);
  if (proxy !== undefined) useProxy(agent, address, proxy);
  if (tls.pinnedKey !== undefined && agent instanceof TlsAgent) acceptPinnedKey(agent, tls.pinnedKey);
  return { address, agent, gatewayHeaders: tls.gatewayHeaders };
}

/** Returns the options of `http.request`, with the path prefix and the headers that the node's gateway needs. */
export function buildRequestOptions(
  { address, agent, gatewayHeaders }: HttpNodeConnectionPool,
  target: string,
  headers: OutgoingHttpHeaders,
): Omit<RequestOptions, 'headers'> & { readonly path: string; readonly headers: OutgoingHttpHeaders } {
  const { host, port, pathPrefix } = address;
  return {
    host,
    port,
    agent,
    path: pathPrefix + target,
    headers: gatewayHeaders ? { ...gatewayHeaders, ...headers } : headers,
  };
}

function createAgent(address: Address, tls: TlsSettings): PlainAgent {
  const common = { keepAlive: true, maxSockets: socketsPerNodeMax, noDelay: true, lookup: tls.lookup };
  if (address.isPlain) return new PlainAgent(common);
  return new TlsAgent({
    ...common,
    ...(tls.ca === undefined ? {} : { ca: tls.ca, allowPartialTrustChain: true }),
    ...(tls.cert === undefined || tls.key === undefined ? {} : { cert: tls.cert, key: tls.key }),
    ...(tls.serverName === undefined ? {} : buildServerNameOptions(tls.serverName)),
    ...(tls.pinnedKey === undefined ? {} : { maxCachedSessions: 0 }),
    rejectUnauthorized: tls.skipVerify !== true,
  });
}

/** Makes new connections of the pool trust `ca`. They resume no TLS session that was verified with another. */
export function setTrustedCa({ agent }: HttpNodeConnectionPool, ca: string | undefined): void {
  if (ca !== undefined && agent instanceof TlsAgent) agent.options.ca = ca;
}

/** An IP address is verified, but not sent as SNI (RFC 6066, section 3). */
function buildServerNameOptions(name: string): Pick<ConnectionOptions, 'servername' | 'checkServerIdentity'> {
  if (isIP(name) === 0) return { servername: name };
  return { checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) };
}

export interface HttpRequest {
  readonly method: string;
  /** Percent-encoded request target, including the `/v1/` prefix. */
  readonly target: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string | Uint8Array | undefined;
  /** Size above which the response counts as lost. Defaults to `responseBytesMax`. */
  readonly responseBytesMax?: number;
  readonly timeoutMs: number;
  /** A shorter time limit for a new connection. */
  readonly connectTimeoutMs?: number;
  /** True if the request must not keep the process alive. */
  readonly isBackground?: boolean;
  /** The number of calls in a combined certificate request. */
  readonly callCount?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Asks for heartbeats, which only a batch has. */
  readonly onProgress?: ProgressListener | undefined;
}

/** A request whose body is built when the connection is ready, and whose response its sender reads. */
export interface StreamedHttpRequest extends Omit<HttpRequest, 'body'> {
  readonly body: () => string;
  readonly readResponse: (response: IncomingMessage, end: (result: HttpRequestResult) => void) => void;
}

export type HttpRequestResult =
  | {
      readonly kind: 'response';
      readonly status: number;
      readonly headers: IncomingMessage['headers'];
      readonly body: Buffer;
    }
  /** The connection failed, so the request was not sent. */
  | { readonly kind: 'not-sent'; readonly message: string }
  | { readonly kind: 'lost'; readonly message: string };

/** Sends one request and buffers the response. Never rejects. Does not follow redirects, which could leak the token. */
export function sendHttpRequest(
  node: HttpNodeConnectionPool,
  request: HttpRequest | StreamedHttpRequest,
): Promise<HttpRequestResult> {
  const { address } = node;
  return new Promise((resolve) => {
    const { method, body, connectTimeoutMs, isBackground } = request;
    const headers =
      body === undefined || typeof body === 'function'
        ? request.headers
        : { ...request.headers, 'Content-Length': Buffer.byteLength(body) };
    const target = { ...buildRequestOptions(node, request.target, headers), method, signal: request.signal };
    const outgoing = address.isPlain ? plainRequest(target) : tlsRequest(target);
    let isConnected = false;
    const timer = setTimeout(() => {
      const error = new Error(`no response within ${Math.round(request.timeoutMs)} ms`);
      outgoing.destroy(error);
      // A request that waits for a socket, as for a proxy's tunnel, reports its error only when it gets one.
      if (outgoing.socket === null) fail(error);
    }, request.timeoutMs);
    if (isBackground === true) timer.unref();
    let connectTimer: NodeJS.Timeout | undefined;
    const end = (result: HttpRequestResult): void => {
      clearTimeout(timer);
      clearTimeout(connectTimer);
      resolve(result);
    };
    const fail = (error: Error): void =>
      end(
        isConnected
          ? { kind: 'lost', message: `no response from ${address.text}: ${error.message}` }
          : { kind: 'not-sent', message: `cannot connect to ${address.text}: ${describeNetworkError(error)}` },
      );
    const onConnect = (): void => {
      isConnected = true;
      clearTimeout(connectTimer);
      if (typeof body === 'function') outgoing.end(body());
    };
    outgoing.once('socket', (socket) => {
      if (isBackground === true) socket.unref();
      if (!socket.connecting) return onConnect();
      socket.once(address.isPlain ? 'connect' : 'secureConnect', onConnect);
      if (connectTimeoutMs !== undefined && connectTimeoutMs < request.timeoutMs)
        connectTimer = setTimeout(() => outgoing.destroy(new Error('the connection timed out')), connectTimeoutMs);
    });
    outgoing.once('response', (response) =>
      'readResponse' in request
        ? request.readResponse(response, end)
        : readResponseBody(response, end, request.responseBytesMax),
    );
    outgoing.once('error', fail);
    if (typeof body !== 'function') outgoing.end(body);
  });
}

/** Buffers a response body of up to `bytesMax` bytes and passes the result to `end`. */
export function readResponseBody(
  response: IncomingMessage,
  end: (result: HttpRequestResult) => void,
  bytesMax: number = responseBytesMax,
): void {
  const chunks: Buffer[] = [];
  let size = 0;
  response.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size > bytesMax) response.destroy(new Error(`response exceeds ${bytesMax} bytes`));
    else chunks.push(chunk);
  });
  response.once('end', () =>
    end({
      kind: 'response',
      status: response.statusCode ?? 0,
      headers: response.headers,
      body: Buffer.concat(chunks, size),
    }),
  );
  response.once('error', (error) => end({ kind: 'lost', message: `response interrupted: ${error.message}` }));
}

/** Formats the value of `X-Lockstep-Timeout`. */
export function formatTimeout(ms: number): string {
  return `${Math.max(1, Math.min(Math.floor(ms), 9_999_999))}ms`;
}

/**
 * Returns the error's message, or else its code. The AggregateError raised when all of a host's addresses fail has no
 * message.
 */
export function describeNetworkError(error: Error): string {
  // The client has a setting of its own for the CA.
  if (error.message !== '') return error.message.replace(/;[^;]*--use-system-ca/, '');
  return getErrorCode(error) ?? error.name;
}
