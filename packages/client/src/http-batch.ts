// The client's side of `POST /v1/sys/batch`.
import type { IncomingMessage } from 'node:http';
import { CallCombiner, type OutgoingBatch } from './call-combiner.ts';
import {
  formatTimeout,
  type HttpRequest,
  type HttpRequestResult,
  readResponseBody,
  type StreamedHttpRequest,
  type ProgressListener,
} from './http-exchange.ts';
import { batchItemBytesMax, responseBytesMax } from './limits.ts';

type Send = (request: HttpRequest | StreamedHttpRequest) => Promise<HttpRequestResult>;
type Batch = OutgoingBatch<HttpRequest, HttpRequestResult>;

/** Returns a function that is like `send`, but combines concurrent requests. */
export function combineHttpRequests(
  send: Send,
  address: string,
  delayMs: number | undefined,
): (request: HttpRequest) => Promise<HttpRequestResult> {
  const combiner = new CallCombiner<HttpRequest, HttpRequestResult>(
    {
      address,
      measure,
      needsBatch: wantsHeartbeats,
      isExternal: isAboutLease,
      sendAlone: async (request) => await send({ ...request, headers: updateTimeout(request) }),
      sendBatch: (batch) => sendBatch(send, batch),
      fail: (message, isSent) => ({ kind: isSent ? 'lost' : 'not-sent', message }),
    },
    delayMs,
  );
  if (delayMs === undefined) return (request) => combiner.send(request);
  // A client that sends one batch at a time slows down when the node does, so the node need not shed its requests.
  return (request) => combiner.send({ ...request, headers: { ...request.headers, 'X-Lockstep-On-Overload': 'wait' } });
}

/**
 * Streams, and the routes that work on a sealed Vault, which answers a batch with 503.
 * A read of the members need not work there.
 */
const unbatchedTargets =
  /^\/v1\/+sys\/(?:batch|monitor|storage\/raft\/|health(?!\?members)|init|leader|seal-status|unseal)/;

function measure(request: HttpRequest): number | undefined {
  const { body = '', target } = request;
  if (typeof body !== 'string' || body.length > batchItemBytesMax || request.responseBytesMax !== undefined)
    return undefined;
  if (unbatchedTargets.test(target)) return undefined;
  const bytes = Buffer.byteLength(JSON.stringify(toItem(request))) + 1;
  return bytes > batchItemBytesMax ? undefined : bytes;
}

function wantsHeartbeats({ onProgress }: HttpRequest): boolean {
  return onProgress !== undefined;
}

/** A read has an idempotency key if it may create a lease. */
function isAboutLease({ method, target, headers }: HttpRequest): boolean {
  return target.startsWith('/v1/sys/leases/') || (method === 'GET' && 'Idempotency-Key' in headers);
}

function toItem(request: HttpRequest): object {
  return { method: request.method, path: request.target, headers: updateTimeout(request), body: request.body };
}

/** Deducts the time in the queue from the timeout that the server sees. */
function updateTimeout({ headers, timeoutMs }: HttpRequest): HttpRequest['headers'] {
  return { ...headers, 'X-Lockstep-Timeout': formatTimeout(timeoutMs) };
}

async function sendBatch(send: Send, batch: Batch): Promise<HttpRequestResult | 'unsupported'> {
  let requests: readonly HttpRequest[] = [];
  const onProgress: ProgressListener = (kind) => {
    for (const request of requests) request.onProgress?.(kind);
  };
  const result = await send({
    method: 'POST',
    target: '/v1/sys/batch',
    headers: { 'Content-Type': 'application/json', 'X-Vault-Request': 'true' },
    body: () => {
      requests = batch.takeRequests();
      onProgress('transfer');
      return JSON.stringify({
        requests: requests.map(toItem),
        heartbeats: requests.some(wantsHeartbeats) || undefined,
      });
    },
    timeoutMs: batch.timeoutMs,
    signal: batch.signal,
    readResponse: (response, end) =>
      response.statusCode === 200 && response.headers['content-type']?.startsWith('application/x-ndjson') === true
        ? readResults(response, { ...batch, onProgress }, end)
        : readResponseBody(response, end),
  });
  // A proxy that has passed the batch on may return 408, 409 or 5xx. These apply to each request, as does a rate limit.
  if (result.kind !== 'response' || result.status >= 500 || [408, 409, 429].includes(result.status)) return result;
  return result.status >= 300 ? 'unsupported' : { kind: 'lost', message: 'the response to a batch has no results' };
}

/** Delivers each line as it arrives. Requests without a line are lost. An empty line is a heartbeat. */
function readResults(
  response: IncomingMessage,
  batch: Batch & { readonly onProgress: ProgressListener },
  end: (result: HttpRequestResult) => void,
): void {
  let partial = '';
  response.setEncoding('utf8');
  response.on('data', (chunk: string) => {
    const lines = chunk.split('\n');
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? '';
    batch.onProgress(lines.includes('') ? 'heartbeat' : 'transfer');
    if (!lines.every((line) => line === '' || deliverResult(line, batch)))
      response.destroy(new Error('malformed result in a batch'));
    // Base64 and escapes make a line longer than its body.
    else if (partial.length > 2 * responseBytesMax)
      response.destroy(new Error(`response exceeds ${responseBytesMax} bytes`));
  });
  response.once('end', () => end({ kind: 'lost', message: 'the response to a batch lacks a result' }));
  response.once('error', (error) => end({ kind: 'lost', message: `response interrupted: ${error.message}` }));
}

interface ResultLine {
  readonly index: number;
  readonly status: number;
  readonly headers: IncomingMessage['headers'] | null;
  readonly body?: string;
  readonly body_base64?: string;
}

/** Returns false if the line is malformed. */
function deliverResult(line: string, batch: Batch): boolean {
  try {
    const { index, status, headers, body = '', body_base64: encoded } = JSON.parse(line) as ResultLine;
    if (!Number.isInteger(index) || !Number.isInteger(status) || typeof headers !== 'object' || headers === null)
      return false;
    const bytes = encoded === undefined ? Buffer.from(body) : Buffer.from(encoded, 'base64');
    batch.onResult(index, { kind: 'response', status, headers, body: bytes });
    return true;
  } catch {
    // Discard the parse error, because its message may quote a secret.
    return false;
  }
}
