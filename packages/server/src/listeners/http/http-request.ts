import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { Socket } from 'node:net';
import type { IncomingMessage } from 'node:http';
import type { Operation } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseBoolean } from '@lockstep/contract/fields';
import { parseClientToken, validateHeaderValue } from '../credentials.ts';
import type { ApiRequest, RejectedRequest, RequestFields } from '../../request/api-request.ts';
import { parseJsonObject } from '../json-body.ts';
import {
  clientRequestedTimeoutMsMax,
  headerValueBytesMax,
  idempotencyKeyBytesMax,
  clientIntermediateCertificatesMax,
} from '../limits.ts';
import type { RequestOrigin } from '../proxy/forwarded-headers.ts';
import { parseQuery } from '../query.ts';
import { decodeRequestPath, parseRequestPath } from '../request-path.ts';
import { parseConsoleSession } from './console-session.ts';
import { getRequestMethod, getNetworkSocket } from '@lockstep/net/list-verb';
import { requestPathBytesMax } from '../../limits.ts';

/** Maximum size of the request target (path and query), as in most servers and proxies. */
export const requestTargetBytesMax: number = 8 * 1024;

/** Client certificate chains, cached by socket. Reading a long chain is as slow as the TLS handshake. */
const chains = new WeakMap<Socket, readonly Uint8Array[]>();

/** Shared, because every request asks for several headers that it lacks. */
const noValues: readonly string[] = [];

/** The parsed request line and headers. */
export interface RequestHead {
  /** The properties of the `ApiRequest` that are known before the body is read. */
  readonly known: Omit<ApiRequest, 'data' | 'requestId' | 'signal'>;
  readonly query: { readonly [name: string]: string | readonly string[] };
  /** Whether the fields come from the body. As in Vault, reads, lists and deletes use the query and ignore the body. */
  readonly takesBody: boolean;
  readonly isForm: boolean;
  /** Whether the body is passed to the handler unparsed: see `rawTypes`. */
  readonly isRaw: boolean;
}

/** Content types whose bodies are not JSON: OCSP (RFC 6960, appendix A). */
const rawTypes: ReadonlySet<string> = new Set(['application/ocsp-request']);

export const allowedMethods = 'GET, HEAD, LIST, SCAN, POST, PUT, PATCH, DELETE';

/** Parses and validates the request line and headers. Throws a `LockstepError` to return to the client. */
export function parseRequestHead(request: IncomingMessage, origin: RequestOrigin): RequestHead {
  if (origin.error !== undefined) throw origin.error;
  const target = request.url ?? '';
  checkTarget(target);
  checkRepeatedHeaders(request.rawHeaders);
  const sentPath = parseRequestPath(target);
  if (sentPath === undefined) throw new LockstepError('not-found', '');
  const at = target.indexOf('?');
  const parameters = at < 0 ? {} : parseQuery(target.slice(at + 1));
  const { path, operation, query } = parseOperation(getRequestMethod(request), sentPath, parameters);
  rejectUnsupportedHeaders(request.headers);
  if (/(?:\/|%2f)$/i.test(at < 0 ? target : target.slice(0, at))) rejectChangeOfFolder(operation, path);
  const takesBody = operation === 'write' || operation === 'patch';
  if (takesBody && Object.keys(query).length > 0)
    throw new LockstepError('invalid-input', 'a write does not accept query parameters; send them in the body');
  const getChain = (): readonly Uint8Array[] =>
    origin.forwardedChain ?? getClientCertificateChain(getNetworkSocket(request));
  const token = parseClientToken(header(request, 'x-vault-token'), request.headers.authorization);
  // A preflight has no credentials, and a proxy may pass it on unchecked.
  const session =
    request.method === 'OPTIONS' ? { token: undefined } : parseConsoleSession(request.headers, { path, token });
  return {
    known: {
      operation,
      path,
      sentPath: /\/\/|\/$|%2f/i.test(target) ? decodeRequestPath(target) : undefined,
      remoteAddress: origin.address,
      remotePort: origin.port,
      clientCertificate: () => getChain()[0],
      clientIntermediates: () => getChain().slice(1),
      transport: 'http',
      headerValues: (name) => getHeaderValues(request, name),
      headerNames: () => Object.keys(request.headersDistinct),
      namespace: validateHeaderValue('x-vault-namespace', header(request, 'x-vault-namespace'), headerValueBytesMax),
      idempotencyKey: validateHeaderValue(
        'idempotency-key',
        header(request, 'idempotency-key'),
        idempotencyKeyBytesMax,
      ),
      wrapTtl: validateHeaderValue('x-vault-wrap-ttl', header(request, 'x-vault-wrap-ttl'), headerValueBytesMax),
      deadlineMs: parseTimeoutMs(request.headers['x-lockstep-timeout']),
      ...session,
    },
    query,
    takesBody,
    isForm: takesBody && checkContentType(operation, request.headers['content-type']),
    isRaw: takesBody && rawTypes.has(parseMediaType(request.headers['content-type'])),
  };
}

/** Paths that end in the path of a mount, audit device or namespace, which listings show with a trailing slash. */
const folderPaths = /(?:^|\/)sys\/(?:mounts|auth|audit|namespaces)\//;
/** Such paths that Vault does not have. They can also be written with the slash. */
const ownFolderPaths = /(?:^|\/)sys\/(?:forwarding|quotas\/namespace|config\/namespace-access)\//;

/**
 * Refuses a change at a path with a trailing slash. In Vault it has no effect, so `DELETE app/` must not delete `app`.
 */
function rejectChangeOfFolder(operation: ApiRequest['operation'], path: string): void {
  if (ownFolderPaths.test(path)) return;
  if (operation === 'write' || operation === 'patch')
    throw new LockstepError('invalid-input', "cannot write to a path ending in '/'");
  if (operation === 'delete' && !folderPaths.test(path))
    throw new LockstepError('invalid-input', "cannot delete a path ending in '/'");
}

/** Describes a request with an invalid request line or headers, for the audit log. Never throws. */
export function describeRejectedRequest(
  request: IncomingMessage,
  origin: RequestOrigin,
): Omit<RejectedRequest, 'requestId' | 'refusal'> {
  const [sent = ''] = (request.url ?? '').split('?', 1);
  const operation = operationsByMethod[getRequestMethod(request)];
  return {
    operation,
    path: (sent.startsWith('/v1/') ? sent.slice('/v1/'.length) : sent).slice(0, requestPathBytesMax),
    token: tryParseToken(request),
    remoteAddress: origin.address,
    remotePort: origin.port,
    transport: 'http',
  };
}

function tryParseToken(request: IncomingMessage): ApiRequest['token'] {
  try {
    return parseClientToken(header(request, 'x-vault-token'), request.headers.authorization);
  } catch {
    // Malformed tokens are reported by `parseRequestHead`.
    return undefined;
  }
}

const operationsByMethod: { readonly [method: string]: Operation | undefined } = {
  GET: 'read',
  LIST: 'list',
  SCAN: 'scan',
  POST: 'write',
  PUT: 'write',
  PATCH: 'patch',
  DELETE: 'delete',
};

/**
 * Returns the request's fields. Detects JSON by the body's first byte, because Content-Type is unreliable: the Go
 * client omits it, and curl labels JSON as form data.
 */
export function parseRequestFields(head: RequestHead, body: Buffer): RequestFields {
  if (!head.takesBody) return { data: head.query };
  if (head.isRaw) return { data: {} };
  const first = firstByte(body);
  if (first === undefined) return { data: {} };
  const isJson = first === 0x7b || first === 0x5b;
  return head.isForm && !isJson
    ? { data: parseQuery(body.toString('latin1').trim()) }
    : parseJsonObject(body, head.known);
}

function firstByte(body: Buffer): number | undefined {
  for (const byte of body) if (byte > 0x20) return byte;
  return undefined;
}

function checkTarget(target: string): void {
  if (!target.startsWith('/')) throw new LockstepError('invalid-input', 'absolute request target not allowed');
  if (target.length > requestTargetBytesMax)
    throw new LockstepError('invalid-input', `request target is longer than ${requestTargetBytesMax} bytes`);
  if (!/^[\u0021-\u007e]*$/.test(target))
    throw new LockstepError('invalid-input', 'path has bytes that must be percent-encoded');
}

/** Rejects duplicate `Host` and `Authorization` headers. Node uses the first value, but a proxy may use the last. */
function checkRepeatedHeaders(rawHeaders: readonly string[]): void {
  let hosts = 0;
  let authorizations = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? '';
    if (name.length === 4 && name.toLowerCase() === 'host') hosts += 1;
    else if (name.length === 13 && name.toLowerCase() === 'authorization') authorizations += 1;
  }
  if (hosts > 1) throw new LockstepError('invalid-input', 'duplicate host header');
  if (authorizations > 1) throw new LockstepError('invalid-input', 'duplicate authorization header');
}

type Parameters = RequestHead['query'];

interface ParsedOperation {
  readonly path: string;
  readonly operation: Operation;
  readonly query: Parameters;
}

/**
 * Matches the endpoints of an OIDC provider that a page of another origin may call, and captures the provider's path.
 */
const corsEndpointPattern =
  /^((?:.+\/)?identity\/oidc\/provider\/[^/]+)\/(?:token|userinfo|\.well-known\/(?:keys|openid-configuration))$/;

function parseOperation(method: string, path: string, query: Parameters): ParsedOperation {
  switch (method) {
    case 'GET':
      if (Object.hasOwn(query, 'help') && parseBoolean('help', query['help'] === '' ? 'true' : query['help']))
        return { path: `sys/internal/help/${path}`, operation: 'read', query: {} };
      return { path, ...parseGetOperation(query) };
    case 'HEAD':
      // Only health checks and ACME clients use HEAD. The response body is omitted.
      if (path === 'sys/health' || path.endsWith('/acme/new-nonce')) return { path, operation: 'read', query };
      break;
    case 'OPTIONS': {
      // A CORS preflight reads the provider's discovery document, which has the headers.
      // A secret's path can look the same.
      const provider = corsEndpointPattern.exec(path)?.[1];
      if (provider === undefined) break;
      return { path: `${provider}/.well-known/openid-configuration`, operation: 'read', query: {} };
    }
    case 'LIST':
      return { path, operation: 'list', query: omitParameter(query, 'list') };
    case 'SCAN':
      return { path, operation: 'scan', query: omitParameter(query, 'scan') };
    case 'POST':
    case 'PUT':
      return { path, operation: 'write', query };
    case 'PATCH':
      return { path, operation: 'patch', query };
    case 'DELETE':
      return { path, operation: 'delete', query };
  }
  throw new LockstepError('unsupported-operation', 'unsupported operation');
}

function parseGetOperation(query: Parameters): { operation: Operation; query: Parameters } {
  const isSet = (name: string): boolean => Object.hasOwn(query, name) && parseBoolean(name, query[name]);
  const isList = isSet('list');
  const isScan = isSet('scan');
  if (isList && isScan) throw new LockstepError('invalid-input', 'list and scan are mutually exclusive');
  return {
    operation: isList ? 'list' : isScan ? 'scan' : 'read',
    query: omitParameter(omitParameter(query, 'list'), 'scan'),
  };
}

function omitParameter(query: Parameters, name: string): Parameters {
  if (!Object.hasOwn(query, name)) return query;
  return Object.fromEntries(Object.entries(query).filter(([key]) => key !== name));
}

/** Unsupported Vault headers. They change a request's meaning, so they are rejected instead of ignored. */
const unsupportedHeaders = ['x-vault-wrap-format', 'x-vault-policy-override'] as const;

function rejectUnsupportedHeaders(headers: IncomingMessage['headers']): void {
  for (const name of unsupportedHeaders)
    if (headers[name] !== undefined) throw new LockstepError('invalid-input', `header ${name} is not supported`);
  const encoding = headers['content-encoding'];
  if (encoding !== undefined && encoding !== 'identity')
    throw new LockstepError('unsupported-media-type', 'content-encoding is not supported');
}

/** Returns the lower-case media type of a Content-Type header, without parameters. */
export const parseMediaType = (header: string | undefined): string =>
  header?.split(';', 1)[0]?.trim().toLowerCase() ?? '';

/** Returns true for a URL-encoded form. Throws if a PATCH request is not a JSON merge patch (RFC 7396), as in Vault. */
function checkContentType(operation: Operation, header: string | undefined): boolean {
  const type = parseMediaType(header);
  if (operation === 'patch' && type !== 'application/merge-patch+json')
    throw new LockstepError('unsupported-media-type', 'a patch needs content type application/merge-patch+json');
  return type === 'application/x-www-form-urlencoded';
}

/** Returns the values of a header. Node builds `headersDistinct` on first use, which most requests can avoid. */
export function getHeaderValues(request: IncomingMessage, name: string): readonly string[] {
  return Object.hasOwn(request.headers, name) ? (request.headersDistinct[name] ?? []) : noValues;
}

function header(request: IncomingMessage, name: string): string | undefined {
  const value = request.headers[name];
  return typeof value === 'string' ? value : undefined;
}

/** Parses `X-Lockstep-Timeout`, such as `1500ms` or `5s`, into milliseconds. */
function parseTimeoutMs(value: string | readonly string[] | undefined): number | undefined {
  if (value === undefined) return undefined;
  const found = typeof value === 'string' ? /^(\d{1,7})(ms|s)$/.exec(value) : null;
  const ms = found === null ? 0 : Number(found[1]) * (found[2] === 's' ? 1000 : 1);
  if (ms <= 0) throw new LockstepError('invalid-input', 'header x-lockstep-timeout must be like 1500ms or 5s');
  return Math.min(ms, clientRequestedTimeoutMsMax);
}

/**
 * Returns the client's unverified DER certificate chain, leaf first. Empty without a certificate or after a disconnect.
 */
function getClientCertificateChain(socket: Socket): readonly Uint8Array[] {
  if (!(socket instanceof TLSSocket) || socket.destroyed) return [];
  const chain = chains.get(socket) ?? readChain(socket);
  chains.set(socket, chain);
  return chain;
}

function readChain(socket: TLSSocket): readonly Uint8Array[] {
  const chain: Uint8Array[] = [];
  // Do not use `getPeerX509Certificate`. Node 26.0 then removes the CA certificates from the connection and leaks them.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // Stop at a self-signed certificate, which Node reports as its own issuer.
  while (next?.raw !== undefined && next.raw !== chain.at(-1) && chain.length <= clientIntermediateCertificatesMax) {
    chain.push(next.raw);
    next = next.issuerCertificate;
  }
  return chain;
}
