import { type ClientRequest, type IncomingMessage, request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { once } from 'node:events';
import { hasJsonType, isForeignContent } from './foreign-response.ts';
import {
  buildRequestOptions,
  readResponseBody,
  type HttpRequestResult,
  type HttpNodeConnectionPool,
  describeNetworkError,
} from './http-exchange.ts';

export interface StreamRequest {
  readonly method: string;
  /** Percent-encoded request target, including the `/v1/` prefix. */
  readonly target: string;
  readonly headers: { readonly [name: string]: string };
  /** Socket inactivity timeout. */
  readonly idleMs: number;
}

/** Result of a download whose whole body was streamed to the caller. */
export interface StreamedResponse {
  readonly kind: 'streamed';
  readonly headers: IncomingMessage['headers'];
  readonly bytes: number;
}

/**
 * Streams a successful non-JSON response to `onChunk` with backpressure, and buffers any other response. Rejects only
 * if `onChunk` throws.
 */
export async function download(
  node: HttpNodeConnectionPool,
  request: StreamRequest,
  onChunk: (data: Uint8Array) => Promise<void>,
): Promise<HttpRequestResult | StreamedResponse> {
  const outgoing = startRequest(node, request, {});
  outgoing.end();
  const response = await waitForResponse(node, outgoing);
  if ('kind' in response) return response;
  if (response.statusCode !== 200 || hasJsonType(response.headers) || isForeignContent(response.headers))
    return await new Promise((resolve) => readResponseBody(response, resolve));
  let bytes = 0;
  const body = response[Symbol.asyncIterator]();
  for (;;) {
    const next = await readChunk(body);
    if (next instanceof Error)
      return {
        kind: 'lost',
        message: `response interrupted: ${next.message}; see the node's log, or try another node`,
      };
    if (next.done === true) break;
    bytes += next.value.length;
    await onChunk(next.value).catch((error: unknown) => {
      response.destroy();
      throw error;
    });
  }
  const declared = response.headers['content-length'];
  if (declared !== undefined && Number(declared) !== bytes)
    return { kind: 'lost', message: `response interrupted after ${bytes} of ${declared} bytes` };
  return { kind: 'streamed', headers: response.headers, bytes };
}

/** Streams a large request body after the server sends `100 Continue`. Rejects only if reading `body` throws. */
export async function upload(
  node: HttpNodeConnectionPool,
  request: StreamRequest,
  body: { readonly bytes: number; readonly data: AsyncIterable<Uint8Array> },
): Promise<HttpRequestResult> {
  const outgoing = startRequest(node, request, { 'Content-Length': String(body.bytes), Expect: '100-continue' });
  outgoing.flushHeaders();
  const responsePromise = waitForResponse(node, outgoing);
  const shouldContinue = await Promise.race([
    once(outgoing, 'continue').then(
      () => true,
      () => false,
    ),
    responsePromise.then(() => false),
  ]);
  if (shouldContinue) await send(outgoing, body.data);
  const response = await responsePromise;
  if ('kind' in response) return response;
  const exchange = await new Promise<HttpRequestResult>((resolve) => readResponseBody(response, resolve));
  // The server rejected the upload, so do not send the rest of the body.
  if (!outgoing.writableEnded) outgoing.destroy();
  return exchange;
}

async function send(outgoing: ClientRequest, data: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const chunk of data) {
      if (outgoing.destroyed) return;
      if (!outgoing.write(chunk)) await waitForDrain(outgoing);
    }
    outgoing.end();
  } catch (error) {
    outgoing.destroy();
    throw error;
  }
}

/** Resolves when the request stream drains or closes. */
function waitForDrain(outgoing: ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      outgoing.off('drain', end);
      outgoing.off('close', end);
      resolve();
    };
    outgoing.on('drain', end);
    outgoing.on('close', end);
    if (outgoing.destroyed) end();
  });
}

function startRequest(
  node: HttpNodeConnectionPool,
  request: StreamRequest,
  extraHeaders: { [name: string]: string },
): ClientRequest {
  const { method, idleMs } = request;
  const headers = { ...request.headers, ...extraHeaders };
  const target = { ...buildRequestOptions(node, request.target, headers), method };
  const outgoing = node.address.isPlain ? plainRequest(target) : tlsRequest(target);
  outgoing.setTimeout(idleMs, () => outgoing.destroy(new Error(`connection idle for ${Math.round(idleMs / 1000)} s`)));
  return outgoing;
}

/** Waits for the response headers. Returns failures instead of rejecting. */
function waitForResponse(
  { address }: HttpNodeConnectionPool,
  outgoing: ClientRequest,
): Promise<IncomingMessage | HttpRequestResult> {
  let isConnected = false;
  outgoing.once('socket', (socket) => {
    if (!socket.connecting) isConnected = true;
    else socket.once(address.isPlain ? 'connect' : 'secureConnect', () => (isConnected = true));
  });
  return new Promise((resolve) => {
    outgoing.once('response', resolve);
    outgoing.on('error', (error) =>
      resolve(
        isConnected
          ? { kind: 'lost', message: `no response from ${address.text}: ${error.message}` }
          : { kind: 'not-sent', message: `cannot connect to ${address.text}: ${describeNetworkError(error)}` },
      ),
    );
  });
}

/** Returns the next body chunk, or the read error. */
async function readChunk(body: AsyncIterator<Buffer>): Promise<IteratorResult<Buffer> | Error> {
  try {
    return await body.next();
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
