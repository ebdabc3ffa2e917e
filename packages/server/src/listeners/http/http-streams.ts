import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse } from '../../request/api-request.ts';
import { uploadResponseTimeoutMs } from '../limits.ts';
import { parseRequestPath } from '../request-path.ts';
import { drainBody, expectsContinue } from './http-body.ts';

/** Returns whether the request's body is streamed to the handler. */
export function isStreamedUploadRequest(request: IncomingMessage, paths: ReadonlySet<string> | undefined): boolean {
  if (request.method !== 'POST' && request.method !== 'PUT') return false;
  const path = parseRequestPath(request.url ?? '');
  return path !== undefined && paths?.has(path) === true;
}

/**
 * Tracks a listener's uploads in flight. They are exempt from the request timeout, but not from the socket's idle
 * timeout.
 */
export class UploadTracker {
  readonly #sockets = new WeakSet<object>();

  /** Returns the request's body. Disposing of it discards the unread rest, so that the connection can be reused. */
  open(request: IncomingMessage, response: ServerResponse): AsyncIterable<Uint8Array> & Disposable {
    const chunks = this.#read(request, response);
    return {
      [Symbol.asyncIterator]: () => chunks,
      [Symbol.dispose]: () => {
        // Close the iterator, or the request stream stays paused. Do not await the result, because a pending read may
        // be blocked on the client.
        chunks.return(undefined).catch(() => request.destroy());
        drainBody(request);
      },
    };
  }

  /** Yields the body's chunks. Sends "100 Continue" on the first read if the client expects it. */
  async *#read(request: IncomingMessage, response: ServerResponse): AsyncGenerator<Uint8Array> {
    const { socket } = request;
    this.#sockets.add(socket);
    try {
      if (expectsContinue(request)) response.writeContinue();
      // Keep the stream open if the reader stops early, so that the error response can be sent.
      yield* request.iterator({ destroyOnReturn: false });
    } catch (cause) {
      throw new LockstepError('invalid-input', 'request body ended early', { cause });
    } finally {
      this.#sockets.delete(socket);
      // The socket is idle while the upload is processed, so extend its timeout. Node resets it for the next request.
      socket.setTimeout(uploadResponseTimeoutMs);
    }
  }

  /** Returns whether the error is the request timeout of an upload in flight. Node reports it once per request. */
  isUploadTimeout(error: Error, socket: object): boolean {
    return getErrorCode(error) === 'ERR_HTTP_REQUEST_TIMEOUT' && this.#sockets.has(socket);
  }
}

/**
 * Streams a response with backpressure. Destroys the connection on failure, so that a partial body is not mistaken for
 * a complete one.
 */
export async function sendStream(
  response: ServerResponse,
  reply: Extract<ApiResponse, { kind: 'stream' }>,
  onFault: (error: unknown) => void,
): Promise<void> {
  if (response.destroyed || response.req.method === 'HEAD') {
    await reply.close();
    response.end();
    return;
  }
  response.writeHead(200, {
    'Cache-Control': 'no-store',
    'Content-Type': reply.contentType,
    ...(reply.fileName === undefined
      ? { Connection: 'close' }
      : { 'Content-Disposition': `attachment; filename="${reply.fileName}"` }),
  });
  // Send the headers now, because the first chunk may come much later.
  response.flushHeaders();
  try {
    await pipeline(reply.chunks, response);
  } catch (error) {
    // A client disconnect is not a server error.
    if (!isPrematureClose(error)) onFault(error);
    response.destroy();
  } finally {
    await reply.close();
  }
}

function isPrematureClose(error: unknown): boolean {
  return getErrorCode(error) === 'ERR_STREAM_PREMATURE_CLOSE';
}
