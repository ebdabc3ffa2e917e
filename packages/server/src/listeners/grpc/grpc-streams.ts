import { once } from 'node:events';
import type { sendUnaryData, ServerReadableStream, ServerWritableStream } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse, ApiRequest, RequestHandler, RejectedRequestHandler } from '../../request/api-request.ts';
import { toErrorReply } from '../../request/response-format.ts';
import { toGrpcError } from './grpc-error.ts';
import {
  type GrpcCall,
  type GrpcClientOriginResolver,
  parseGrpcCallMetadata,
  type GrpcMessage,
  describeRejectedCall,
  type RouteRequest,
} from './grpc-request.ts';
import { UndecodableMessage } from './strict-message.ts';
import { socketIdleTimeoutMs } from '../limits.ts';

/**
 * Payload size of a streamed message: below the clients' default limit of 4 MiB, and large enough to amortize the
 * overhead.
 */
export const grpcStreamChunkBytes: number = 256 * 1024;

/** The listener callbacks that streaming calls use. */
export interface GrpcStreamCallbacks {
  readonly handle: RequestHandler;
  readonly onRefused: RejectedRequestHandler;
  readonly resolveOrigin: GrpcClientOriginResolver;
  readonly newRequestId: () => string;
  readonly nowMs: () => number;
  readonly onFault: (error: unknown, requestId: string) => void;
}

type DownloadCall = ServerWritableStream<GrpcMessage, GrpcMessage>;
type UploadCall = ServerReadableStream<GrpcMessage, GrpcMessage>;

/** Serves `SaveSnapshot`, sending the response body in the `data` field of successive messages. Never rejects. */
export async function serveSnapshotDownload(
  listener: GrpcStreamCallbacks,
  call: DownloadCall,
  path: string,
): Promise<void> {
  const requestId = listener.newRequestId();
  const target: RouteRequest = { operation: 'read', path, data: {} };
  let reply: ApiResponse;
  const abortController = new AbortController();
  call.once('cancelled', () => abortController.abort());
  try {
    const context = parseGrpcCallMetadata(call, listener);
    reply = await listener.handle({ ...context, ...target, requestId, signal: abortController.signal });
  } catch (error) {
    call.emit('error', await rejectGrpcCall(listener, { call, target, requestId }, error));
    return;
  }
  if (reply.kind !== 'stream') {
    call.emit('error', toGrpcError(reply.kind === 'error' ? reply : unexpectedResponseError, requestId));
    return;
  }
  try {
    for await (const chunk of reply.chunks) {
      if (call.cancelled) return;
      for (let at = 0; at < chunk.length; at += grpcStreamChunkBytes) {
        const canWriteMore = call.write({ data: chunk.subarray(at, at + grpcStreamChunkBytes) });
        if (!canWriteMore) await waitForDrain(call, abortController.signal);
      }
    }
    call.end();
  } catch (error) {
    // A cancelled call cannot receive an error.
    if (!call.cancelled) call.emit('error', toStreamError(listener, error, requestId));
  } finally {
    await reply.close();
  }
}

/**
 * Waits until the client has read the buffered messages. Throws `unavailable` if it stalls, as HTTP closes an idle
 * socket.
 */
async function waitForDrain(call: DownloadCall, cancelled: AbortSignal): Promise<void> {
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(), socketIdleTimeoutMs);
  try {
    await once(call, 'drain', { signal: AbortSignal.any([cancelled, stalled.signal]) });
  } catch (cause) {
    if (!stalled.signal.aborted) throw cause;
    throw new LockstepError('unavailable', 'the client stopped reading the snapshot; save it again', { cause });
  } finally {
    clearTimeout(timer);
  }
}

export const unexpectedResponseError = { kind: 'error', code: 'internal', messages: ['internal error'] } as const;

/**
 * Serves `RestoreSnapshot`, streaming each message's `data` field to the handler. The first message determines the
 * path. Never rejects.
 */
export async function serveSnapshotUpload(
  listener: GrpcStreamCallbacks,
  upload: {
    readonly call: UploadCall;
    readonly callback: sendUnaryData<GrpcMessage>;
    readonly path: (first: GrpcMessage) => string;
  },
): Promise<void> {
  const { call, callback } = upload;
  const requestId = listener.newRequestId();
  const abortController = new AbortController();
  call.once('cancelled', () => abortController.abort());
  let target: RouteRequest | undefined;
  try {
    const context = parseGrpcCallMetadata(call, listener);
    const messages = call.iterator({ destroyOnReturn: false });
    const first = await readNextMessage(call, messages);
    const firstMessage: GrpcMessage = first.done === true ? {} : first.value;
    target = { operation: 'write', path: upload.path(firstMessage), data: {} };
    const request: ApiRequest = {
      ...context,
      ...target,
      body: readChunks(call, firstMessage, messages),
      requestId,
      signal: abortController.signal,
    };
    const reply = await listener.handle(request);
    if (reply.kind === 'reply') callback(null, { ...reply.reply.data });
    else callback(toGrpcError(reply.kind === 'error' ? reply : unexpectedResponseError, requestId));
  } catch (error) {
    callback(await rejectGrpcCall(listener, { call, target, requestId }, error));
  }
  // Discard any data that a rejected client is still sending.
  call.resume();
}

/** Reads the next message. Throws `invalid-input` if the client cancelled the call. */
async function readNextMessage(
  call: UploadCall,
  messages: AsyncIterator<GrpcMessage>,
): Promise<IteratorResult<GrpcMessage>> {
  const endedEarly = (cause?: unknown): LockstepError =>
    new LockstepError('invalid-input', 'the stream ended early', { cause });
  let next: IteratorResult<GrpcMessage>;
  try {
    next = await messages.next();
  } catch (cause) {
    throw endedEarly(cause);
  }
  // If the client resets the stream, grpc-js reports a normal end first and the cancellation slightly later. Wait for
  // it.
  if (next.done === true) await new Promise((resolve) => setImmediate(resolve));
  if (call.cancelled) throw endedEarly();
  if (next.value instanceof UndecodableMessage) throw next.value.error;
  return next;
}

async function* readChunks(
  call: UploadCall,
  first: GrpcMessage,
  rest: AsyncIterator<GrpcMessage>,
): AsyncGenerator<Uint8Array> {
  for (let message: GrpcMessage | undefined = first; message !== undefined;) {
    const { data } = message;
    if (data !== undefined && !Buffer.isBuffer(data)) throw new LockstepError('invalid-input', 'data must be bytes');
    if (data !== undefined) yield data;
    const next: IteratorResult<GrpcMessage> = await readNextMessage(call, rest);
    message = next.done === true ? undefined : next.value;
  }
}

/** Audits a call that the listener rejected and returns its gRPC status. */
export async function rejectGrpcCall(
  listener: GrpcStreamCallbacks,
  options: { readonly call: GrpcCall; readonly target: RouteRequest | undefined; readonly requestId: string },
  error: unknown,
): Promise<ReturnType<typeof toGrpcError>> {
  const { call, target, requestId } = options;
  const rejection = toErrorReply(error);
  if (rejection.code === 'internal') listener.onFault(error, requestId);
  return toGrpcError(
    await listener.onRefused({
      ...describeRejectedCall(call, target, listener.resolveOrigin),
      requestId,
      refusal: rejection,
    }),
    requestId,
  );
}

/** Returns the gRPC status for an error in a response stream that has already started and been audited. */
export function toStreamError(
  listener: GrpcStreamCallbacks,
  error: unknown,
  requestId: string,
): ReturnType<typeof toGrpcError> {
  const rejection = toErrorReply(error);
  if (rejection.code === 'internal') listener.onFault(error, requestId);
  return toGrpcError(rejection, requestId);
}
