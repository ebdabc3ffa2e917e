import { setTimeout } from 'node:timers/promises';
import { findFailoverReason } from '@lockstep/client/attempts';
import type { JsonObject, Operation } from '@lockstep/client/client';
import { hasJsonType, isForeignResponse } from '@lockstep/client/foreign-response';
import { buildListQuery, buildRequestTarget, parseResponse as parseAttempt } from '@lockstep/client/http-client';
import type { HttpRequest, HttpRequestResult } from '@lockstep/client/http-exchange';
import type { subscribeToEvents, SubscriptionResult } from '@lockstep/client/http-events';
import { download, type StreamRequest, upload } from '@lockstep/client/http-streams';
import { getObjectField, parseExactJson } from '@lockstep/contract/json';
import { isReadOperation } from '@lockstep/contract/operation';
import { policyWarningPrefixes } from '@lockstep/contract/policy-name';
import { standbyWarningPrefix } from '@lockstep/contract/standby-rules';
import {
  remoteErrorExitCode,
  CliEmptyResultError,
  CliError,
  createLocalError,
  RequestPreviewedError,
} from '../program/failure.ts';
import { resolveNamespacePath } from './namespace-path.ts';
import { type NodeConnection, NodeSelector } from './node-selector.ts';
import {
  buildRequestFailure,
  createConnectionError,
  createForeignResponseError,
  createNoResponseError,
} from './request-failure.ts';
import type { ClientSettings } from './settings.ts';
import { describeTokenSource, restrictTokenToAddress } from './token-source.ts';
import type { NodeResponse } from './node-response.ts';

interface UploadBody {
  readonly bytes: number;
  readonly data: AsyncIterable<Uint8Array>;
  readonly headers?: { readonly [name: string]: string };
}

/** An HTTP API client for one node at a time. Failed requests throw a `CliError`. */
export interface ApiClient {
  /** The address that received the last request, or else the first one, whose node may be down. */
  readonly address: string;
  /** Selects the node for the next requests, and returns its address. */
  readonly selectAddress: () => Promise<string>;
  readonly timeoutMs: number;
  readonly hasToken: boolean;
  /** The namespace of the requests, such as `team/web/`. Empty for the root namespace. */
  readonly namespace: string;
  readonly call: (operation: Operation, path: string, data?: JsonObject) => Promise<NodeResponse>;
  /** Reports a warning of a response that the command does not print. */
  readonly warn: (warning: string) => void;
  /** Streams a response body in chunks and returns its size in bytes. */
  readonly download: (
    path: string,
    onChunk: (data: Uint8Array) => Promise<void>,
    query?: JsonObject,
  ) => Promise<number>;
  /** Sends a write request with a streamed body. */
  readonly upload: (path: string, body: UploadBody) => Promise<NodeResponse>;
  /**
   * Streams events as JSON lines until the node disconnects or `signal` aborts. Throws if the subscription is rejected.
   */
  readonly listen: (
    path: string,
    query: JsonObject,
    options: { readonly onEvent: (event: string) => void; readonly signal: AbortSignal },
  ) => Promise<Exclude<SubscriptionResult, { kind: 'response' }>>;
  /** Returns a client for another node, with the same settings. It has no token that was stored for another address. */
  readonly at: (address: string) => ApiClient;
  /**
   * Like `at`, but keeps the token. The address must be one that this client's cluster reported for a member.
   *
   * @throws {CliError} If this client sends a token over TLS, and the address has no TLS.
   */
  readonly atMember: (address: string) => ApiClient;
  /** Returns a client that sends each path as it is, even if it starts with `v1/`. */
  readonly withExactPaths: () => ApiClient;
  /** Returns the path that this client sends for `path`. */
  readonly toApiPath: (path: string) => string;
  /** Returns a client for requests whose responses the command itself needs. They are never wrapped or previewed. */
  readonly forLookup: () => ApiClient;
  /**
   * Returns a client whose changes fail with the subcode `stale` if the result of its last read has changed. Vault
   * returns no state token, so a change of its data has no precondition.
   */
  readonly withPreconditions: () => ApiClient;
  /** Returns a client for the same node that uses another token. */
  readonly withToken: (token: string | undefined) => ApiClient;
  /** Returns a client with another time limit for each request. */
  readonly withTimeout: (timeoutMs: number) => ApiClient;
  /** Returns a client for another namespace, by a path relative to this one: `child`, `..`, or `/` for the root. */
  readonly inNamespace: (path: string) => ApiClient;
}

/** Creates a client that connects on first use. Throws if the address is invalid or a TLS file is unreadable. */
export function createApiClient(settings: ClientSettings): ApiClient {
  const nodes = new NodeSelector(settings);
  const apiFor = (current: ClientSettings): ApiClient => ({
    get address() {
      return nodes.address;
    },
    selectAddress: async () => (await nodes.select('', current)).settings.address,
    timeoutMs: current.timeoutMs,
    hasToken: current.token !== undefined,
    namespace: current.namespace,
    call: async (operation, path, data) => await call({ nodes, settings: current }, operation, path, data ?? {}),
    warn: current.onWarning,
    download: async (path, onChunk, query = {}) =>
      await downloadFrom(await nodes.select(path, current), buildRequestTarget(path, query), onChunk),
    upload: async (path, body) => await uploadTo(await nodes.select(path, current), path, body),
    listen: async (path, query, options) =>
      await listenTo(await nodes.select(path, current), buildRequestTarget(path, query), options),
    at: (address) => createApiClient(restrictTokenToAddress({ ...current, address, isPinned: true })),
    atMember: (address) => {
      if (current.token !== undefined && address.startsWith('http:') && !nodes.address.startsWith('http:'))
        throw createLocalError(`the member at ${address} does not use TLS`, 'To send the token there, pass --address.');
      return createApiClient({ ...current, address, memberStore: undefined });
    },
    withExactPaths: () => apiFor({ ...current, hasExactPaths: true }),
    toApiPath: (path) => toApiPath(current, path),
    forLookup: () => apiFor({ ...current, wrapTtl: undefined, preview: undefined, isLookup: true }),
    withPreconditions: () => apiFor({ ...current, lastRead: { stateToken: '' } }),
    withToken: (token) =>
      apiFor({ ...current, token, tokenSource: { kind: token === undefined ? 'none' : 'command' } }),
    withTimeout: (timeoutMs) => apiFor({ ...current, timeoutMs }),
    inNamespace: (path) => apiFor({ ...current, namespace: resolveNamespacePath(current.namespace, path) }),
  });
  return apiFor(settings);
}

/**
 * Replaces a list of addresses with that of a node that serves, for a client or link that takes only one.
 * If none serves, it selects a listed one, whose requests then report the reason.
 */
export async function selectServingNode(settings: ClientSettings): Promise<ClientSettings> {
  return { ...settings, address: await createApiClient(settings).selectAddress() };
}

const methods: { readonly [O in Operation]: string } = {
  read: 'GET',
  write: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  list: 'GET',
  scan: 'GET',
};

/** Removes `/v1/` and the surrounding slashes from a path that a user typed. */
function toApiPath({ hasExactPaths }: ClientSettings, path: string): string {
  if (hasExactPaths === true) return path;
  return path.replace(/^\/*(v1\/)?/, '').replace(/(?<!\/)\/+$/, '');
}

async function call(
  { nodes, settings }: { readonly nodes: NodeSelector; readonly settings: ClientSettings },
  operation: Operation,
  path: string,
  data: JsonObject,
): Promise<NodeResponse> {
  const takesBody = operation === 'write' || operation === 'patch';
  const apiPath = toApiPath(settings, path);
  const target = buildRequestTarget(apiPath, takesBody ? {} : { ...data, ...buildListQuery(operation) });
  const request = {
    method: methods[operation],
    target,
    headers: { ...buildHeaders(settings, operation), ...buildStateHeader(settings, operation) },
    body: takesBody ? JSON.stringify(data) : undefined,
  };
  if (settings.preview !== undefined) {
    const { formatRequestPreview } = await import('./request-preview.ts');
    throw new RequestPreviewedError(
      formatRequestPreview({ ...request, operation, path: apiPath }, { ...settings, address: nodes.address }),
    );
  }
  for (let retriesLeft = settings.rateLimitRetriesMax ?? 0; ; retriesLeft--) {
    const { result, settings: used } = await sendWithFailover(nodes, settings, apiPath, request);
    const response = requireResponse(result, { settings: used, takesBody });
    if (settings.lastRead !== undefined && isReadOperation(operation))
      settings.lastRead.stateToken = getHeader(response, 'x-lockstep-state');
    if (retriesLeft === 0 || getHeader(response, 'x-lockstep-subcode') !== 'rate-limit-quota')
      return parseResponse({ method: request.method, target, settings: used }, response);
    await setTimeout(1000);
  }
}

/**
 * Repeats a request that had no effect, at most once on each other node.
 * Returns the last result, and the settings of its node.
 */
async function sendWithFailover(
  nodes: NodeSelector,
  settings: ClientSettings,
  path: string,
  request: Omit<HttpRequest, 'timeoutMs'>,
): Promise<{ readonly result: HttpRequestResult; readonly settings: ClientSettings }> {
  const tried = new Set<NodeConnection['node']>();
  for (let connection = await nodes.select(path, settings); ;) {
    const { node, send, record } = connection;
    tried.add(node);
    const result = await send({ ...request, timeoutMs: settings.timeoutMs });
    const last = { result, settings: connection.settings };
    const isForeign = result.kind === 'response' && isForeignResponse(result, path);
    const isApplied = result.kind === 'response' && result.status < 400 && !isForeign;
    const attempt = isApplied ? ({ kind: 'applied' } as const) : parseAttempt(result, node, path);
    record(attempt);
    const isRead = request.method === 'GET';
    const mayRepeat = findFailoverReason(attempt, isRead) !== undefined || (isRead && isForeign);
    if (!mayRepeat) return last;
    connection = await nodes.select(path, settings);
    if (tried.has(connection.node)) return last;
  }
}

/**
 * Idle timeout for streaming requests. It is long because the server sends nothing until a snapshot restore has
 * finished, and large transfers can stall.
 */
const streamIdleMs = 20 * 60_000;

async function downloadFrom(
  { node, settings }: NodeConnection,
  target: string,
  onChunk: (data: Uint8Array) => Promise<void>,
): Promise<number> {
  const request: StreamRequest = {
    method: 'GET',
    target,
    headers: buildHeaders(settings, 'read'),
    idleMs: streamIdleMs,
  };
  const result = await download(node, request, onChunk);
  if (result.kind === 'streamed') return result.bytes;
  parseResponse({ method: 'GET', target, settings }, requireResponse(result, { settings, takesBody: false }));
  throw new CliError(remoteErrorExitCode, `${formatUrl(settings, target)} did not return a file`);
}

async function uploadTo({ node, settings }: NodeConnection, path: string, body: UploadBody): Promise<NodeResponse> {
  const target = buildRequestTarget(path, {});
  const headers = { ...buildHeaders(settings, 'read'), ...body.headers, 'Content-Type': 'application/octet-stream' };
  const result = await upload(node, { method: 'POST', target, headers, idleMs: streamIdleMs }, body);
  return parseResponse({ method: 'POST', target, settings }, requireResponse(result, { settings, takesBody: true }));
}

async function listenTo(
  { node, settings, record }: NodeConnection,
  target: string,
  options: Parameters<typeof subscribeToEvents>[2],
): Promise<Exclude<SubscriptionResult, { kind: 'response' }>> {
  // Only a subscription needs the WebSocket library, which is slow to load.
  const events = await import('@lockstep/client/http-events');
  const result = await events.subscribeToEvents(node, { target, headers: buildHeaders(settings, 'read') }, options);
  if (!options.signal.aborted) record(events.classifySubscription(result, node));
  if (result.kind !== 'response') return result;
  parseResponse({ method: 'GET', target, settings }, result);
  throw new CliError(remoteErrorExitCode, `GET ${formatUrl(settings, target)} did not return an event stream`);
}

function formatUrl(settings: ClientSettings, target: string): string {
  return `${settings.address.replace(/\/$/, '')}${target}`;
}

type CompletedExchange = Extract<HttpRequestResult, { kind: 'response' }>;

/** Returns the response, or throws a `CliError` with a hint if none was received. */
function requireResponse(
  result: HttpRequestResult,
  { settings, takesBody }: { settings: ClientSettings; takesBody: boolean },
): CompletedExchange {
  if (result.kind === 'response') return result;
  if (result.kind === 'not-sent') throw createConnectionError(result.message, settings);
  throw createNoResponseError(result.message, settings, takesBody);
}

function buildHeaders(settings: ClientSettings, operation: Operation): { [name: string]: string } {
  return {
    'X-Vault-Request': 'true',
    'X-Lockstep-Timeout': `${settings.timeoutMs}ms`,
    ...buildTokenHeader(settings),
    ...buildNamespaceHeader(settings),
    ...buildWrapHeader(settings),
    ...(operation === 'patch' ? { 'Content-Type': 'application/merge-patch+json' } : {}),
    ...(operation === 'write' ? { 'Content-Type': 'application/json' } : {}),
  };
}

function buildStateHeader({ lastRead }: ClientSettings, operation: Operation): { readonly [name: string]: string } {
  if (lastRead === undefined) return {};
  if (isReadOperation(operation)) return { 'X-Lockstep-Want-State': 'true' };
  return lastRead.stateToken === '' ? {} : { 'X-Lockstep-If-State': lastRead.stateToken };
}

function buildTokenHeader(settings: ClientSettings): { readonly [name: string]: string } {
  const token = settings.token?.trim();
  if (token === undefined) return {};
  const codePoint = /[^ -~]/u.exec(token)?.[0].codePointAt(0);
  if (codePoint === undefined) return { 'X-Vault-Token': token };
  throw createLocalError(
    `the token has the character U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}, but must contain only printable ASCII characters`,
    `${describeTokenSource(settings)} The character may be invisible, so copy the token again.`,
  );
}

function buildWrapHeader({ wrapTtl }: ClientSettings): { readonly [name: string]: string } {
  if (wrapTtl === undefined) return {};
  if (/[^ -~]/.test(wrapTtl)) throw createLocalError('--wrap-ttl must contain only printable ASCII characters');
  return { 'X-Vault-Wrap-TTL': wrapTtl };
}

export function buildNamespaceHeader({ namespace }: ClientSettings): { readonly [name: string]: string } {
  if (/[^ -~]/.test(namespace)) throw createLocalError('a namespace must contain only printable ASCII characters');
  return namespace === '' ? {} : { 'X-Vault-Namespace': namespace.slice(0, -1) };
}

function parseResponse(
  { method, target, settings }: Pick<HttpRequest, 'method' | 'target'> & { readonly settings: ClientSettings },
  result: CompletedExchange,
): NodeResponse {
  const request = `${method} ${formatUrl(settings, target)}`;
  const isJson = hasJsonType(result.headers);
  const [path = ''] = target.slice('/v1/'.length).split('?', 1);
  // A proxy's error page is reported below, with its status. Its 404 must not pass for an empty list.
  const isErrorPage = !isJson && result.status >= 400 && result.status !== 404;
  if (!isErrorPage && isForeignResponse(result, path)) throw createForeignResponseError(request, result.status);
  const text = result.body.toString('utf8');
  const body = isJson && text !== '' ? parseBody(text, request) : undefined;
  // Vault explains an unknown path of a KV mount in a warning.
  const isUnknownPath = result.status === 404 && body?.['data'] === null;
  // A deleted version has status 404 with its metadata. That is the result of a read, but a patch has failed.
  const isUnpatched = result.status === 404 && method === methods.patch;
  const patchErrors = isUnpatched ? ['the latest version is deleted; restore it, or write a new one'] : undefined;
  const errors = body?.['errors'] ?? (isUnknownPath ? body['warnings'] : patchErrors);
  if (Array.isArray(errors) || (result.status >= 400 && body === undefined)) {
    const code = getHeader(result, 'x-lockstep-error');
    throw buildRequestFailure(
      {
        request,
        // A missing PKI issuer or key has status 500, for Vault's clients.
        status: code === 'not-found' ? 404 : result.status,
        code,
        field: getHeader(result, 'x-lockstep-field'),
        subcode: getHeader(result, 'x-lockstep-subcode'),
      },
      Array.isArray(errors) ? errors : [],
      settings,
    );
  }
  const isEnveloped = body !== undefined && 'request_id' in body;
  const warnings = Array.isArray(body?.['warnings']) ? body['warnings'].map(String) : [];
  const headerWarning = getHeader(result, 'x-lockstep-warning');
  if (headerWarning !== '') settings.onWarning(headerWarning);
  const isAlwaysShown = (warning: string): boolean =>
    [standbyWarningPrefix, ...policyWarningPrefixes].some((prefix) => warning.startsWith(prefix));
  for (const warning of warnings.filter(isAlwaysShown)) settings.onWarning(warning);
  return {
    status: result.status,
    body,
    data: isEnveloped ? getObjectField(body, 'data') : body,
    auth: isEnveloped ? getObjectField(body, 'auth') : undefined,
    wrapInfo: isEnveloped ? getObjectField(body, 'wrap_info') : undefined,
    warnings: isEnveloped ? warnings.filter((warning) => !isAlwaysShown(warning)) : [],
    raw: isJson || text === '' ? undefined : text,
  };
}

function getHeader({ headers }: CompletedExchange, name: string): string {
  const value = headers[name];
  return typeof value === 'string' ? value : '';
}

function parseBody(text: string, request: string): JsonObject {
  try {
    return parseExactJson(text) as JsonObject;
  } catch (cause) {
    throw new CliError(
      remoteErrorExitCode,
      `the response to ${request} is not valid JSON`,
      cause instanceof Error ? cause.name : undefined,
    );
  }
}

/** Sends a list request. Returns undefined for an empty list, for which a node responds with 404. */
export async function listIfAny(api: ApiClient, path: string, query?: JsonObject): Promise<NodeResponse | undefined> {
  try {
    return await api.call('list', path, query);
  } catch (error) {
    if (error instanceof CliEmptyResultError) return undefined;
    throw error;
  }
}
