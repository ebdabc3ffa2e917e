// `POST /v1/sys/batch`. docs/reference/batches.md describes the format.
import { IncomingMessage } from 'node:http';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { getNetworkSocket } from '@lockstep/net/list-verb';
import type { RejectedRequestHandler, RequestHandler, UnaryResponse } from '../../request/api-request.ts';
import { toErrorReply } from '../../request/response-format.ts';
import {
  type BatchConnection,
  type BatchItemContext,
  checkBatchEnvelope,
  mergeEnvelopeHeaders,
  parseItemHeaders,
  runBatch,
} from '../batch.ts';
import { epochHeader, formatEpochHeader } from '../epoch-header.ts';
import { parseJsonObject } from '../json-body.ts';
import type { RequestOrigin } from '../proxy/forwarded-headers.ts';
import { buildReply, type HttpReply, jsonContentType, toHttpReply } from './http-reply.ts';
import {
  describeRejectedRequest,
  parseMediaType,
  parseRequestFields,
  parseRequestHead,
  type RequestHead,
} from './http-request.ts';
import type { VaultIndexHeaderInputs } from './state-index.ts';

/** Interval between the heartbeats of a batch. A client waits for three intervals. */
export const batchHeartbeatIntervalMs = 2_000;

export const batchPath = 'sys/batch';

export interface HttpBatch {
  readonly envelope: IncomingMessage;
  readonly origin: RequestOrigin;
  readonly items: readonly BatchItem[];
  /** Whether the client asks for an empty line at intervals, until the last result. */
  readonly wantsHeartbeats: boolean;
}

interface BatchItem {
  readonly method: string;
  readonly path: string;
  readonly headers: unknown;
  /** The body's text, so that the parser of single requests sees the same bytes. */
  readonly body: string;
}

interface Result extends Pick<HttpReply, 'status' | 'body'> {
  readonly index: number;
  readonly headers: { readonly [name: string]: string };
  readonly length: number;
}

interface BatchListener {
  readonly handle: RequestHandler;
  readonly onRefused: RejectedRequestHandler;
  readonly stateIndex: VaultIndexHeaderInputs | undefined;
  readonly newRequestId: () => string;
  readonly onFault: (error: unknown, requestId: string) => void;
  readonly isDraining?: (() => boolean) | undefined;
}

/** Parses the envelope. Throws a `LockstepError` with a 4xx status, which tells the client that no item has started. */
export function parseHttpBatch(envelope: IncomingMessage, origin: RequestOrigin, body: Buffer): HttpBatch {
  // With this type, a page of another origin needs a CORS preflight, as it does to set a header of a single request.
  if (parseMediaType(envelope.headers['content-type']) !== jsonContentType)
    throw new LockstepError('unsupported-media-type', `a batch needs content type ${jsonContentType}`);
  const { requests, heartbeats = false } = parseJsonObject(body).data;
  if (!Array.isArray(requests)) throw new LockstepError('invalid-input', 'requests must be a list');
  if (typeof heartbeats !== 'boolean') throw new LockstepError('invalid-input', 'heartbeats must be true or false');
  checkBatchEnvelope(Object.keys(envelope.headers), requests.length);
  return { envelope, origin, items: requests.map(parseItem), wantsHeartbeats: heartbeats };
}

function parseItem(item: unknown): BatchItem {
  const { method, path, headers, body = '' } = isObject(item) ? item : {};
  if (typeof method !== 'string' || typeof path !== 'string' || typeof body !== 'string')
    throw new LockstepError('invalid-input', 'the method, path and body of each request must be strings');
  if (!/^[A-Z]{3,7}$/.test(method) || !path.startsWith('/v1/'))
    throw new LockstepError('invalid-input', 'each request needs an HTTP method and a path that starts with /v1/');
  return { method, path, headers, body };
}

/** Runs the items and writes one line for each. Throws like `runBatch`. */
export async function serveHttpBatch(
  listener: BatchListener,
  batch: HttpBatch,
  connection: BatchConnection<string>,
): Promise<void> {
  const stopHeartbeats = batch.wantsHeartbeats ? startHeartbeats(listener, connection) : undefined;
  const write: BatchConnection<Result>['write'] = (results, isLast, onSent) => {
    if (isLast) stopHeartbeats?.();
    connection.write(results.map(formatLine), isLast, onSent);
  };
  try {
    await runBatch<BatchItem, Result>(batch.items, { ...connection, write }, listener.handle, {
      serveItem: (item, context) => serveItem(listener, batch, item, context),
      buildErrorResult: (index, error) => buildResult(index, toHttpReply('read', '', error), listener.stateIndex),
    });
  } finally {
    stopHeartbeats?.();
  }
}

/**
 * Tells the client that the node still has its requests, so that it neither probes the node nor repeats them.
 * An unhealthy node is silent, and the client then leaves it. Returns a function that stops the heartbeats.
 */
function startHeartbeats({ isDraining }: BatchListener, connection: BatchConnection<string>): () => void {
  const timer = setInterval(() => {
    if (!connection.signal.aborted && isDraining?.() !== true) connection.write(['\n'], false, () => undefined);
  }, batchHeartbeatIntervalMs);
  return () => clearInterval(timer);
}

async function serveItem(
  listener: BatchListener,
  { envelope, origin }: HttpBatch,
  item: BatchItem,
  { index, handle }: BatchItemContext,
): Promise<Result> {
  const request = new IncomingMessage(getNetworkSocket(envelope));
  request.method = item.method;
  request.url = item.path;
  const requestId = listener.newRequestId();
  let known: RequestHead['known'] | undefined;
  let response: UnaryResponse;
  try {
    const headers = parseItemHeaders(item.headers);
    request.headers = headers;
    request.headersDistinct = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value]]));
    const head = parseRequestHead(request, origin);
    ({ known } = head);
    const body = Buffer.from(item.body);
    response = await handle({
      ...known,
      ...mergeEnvelopeHeaders(headers, {
        headerNames: () => Object.keys(envelope.headersDistinct),
        headerValues: (name) => envelope.headersDistinct[name] ?? [],
      }),
      ...parseRequestFields(head, body),
      ...(head.isRaw ? { rawBody: body } : {}),
      requestId,
    });
  } catch (error) {
    const refusal = toErrorReply(error);
    if (refusal.code === 'internal') listener.onFault(error, requestId);
    response = await listener.onRefused({ ...(known ?? describeRejectedRequest(request, origin)), requestId, refusal });
  }
  return buildResult(index, buildReply(listener, request, known, response), listener.stateIndex);
}

function buildResult(index: number, reply: HttpReply, stateIndex: VaultIndexHeaderInputs | undefined): Result {
  const headers: { [name: string]: string } = { 'content-type': reply.contentType };
  for (let at = 0; at < reply.headers.length; at += 2) {
    const name = reply.headers[at]?.toLowerCase() ?? '';
    const value = reply.headers[at + 1] ?? '';
    headers[name] = Object.hasOwn(headers, name) ? `${headers[name]}, ${value}` : value;
  }
  if (stateIndex !== undefined) headers[epochHeader] = formatEpochHeader(stateIndex);
  return { index, status: reply.status, headers, body: reply.body, length: reply.body?.length ?? 0 };
}

function formatLine({ index, status, headers, body }: Result): string {
  const content = body instanceof Uint8Array ? { body_base64: Buffer.from(body).toString('base64') } : { body };
  return `${JSON.stringify({ index, status, headers, ...content })}\n`;
}
