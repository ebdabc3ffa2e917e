// `SysService.Batch`. docs/reference/batches.md describes it.
import { type MethodDefinition, Metadata, type ServerWritableStream, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import {
  type BatchItemContext,
  checkBatchEnvelope,
  type ItemHeaders,
  mergeEnvelopeHeaders,
  parseItemHeaders,
  rejectDisabledBatch,
  runBatch,
} from '../batch.ts';
import type { ConnectionTracker } from '../connection-tracker.ts';
import { toGrpcError } from './grpc-error.ts';
import { type GrpcCall, type GrpcMessage, parseGrpcCallMetadata } from './grpc-request.ts';
import { type GrpcStreamCallbacks, rejectGrpcCall } from './grpc-streams.ts';
import { answerUnaryCall, type UnaryMethod } from './grpc-unary.ts';
import { UndecodableMessage } from './strict-message.ts';

export interface GrpcBatchListener extends GrpcStreamCallbacks {
  readonly refusesBatches: boolean;
  readonly connections: ConnectionTracker;
  /** The unary methods, by gRPC path. */
  readonly methods: ReadonlyMap<string, BatchableMethod>;
}

export interface BatchableMethod extends UnaryMethod {
  readonly codec: MethodDefinition<object, object>;
}

type BatchStream = ServerWritableStream<GrpcMessage, GrpcMessage>;

/** A `BatchResult`, and about its size in bytes. */
interface Result {
  readonly message: GrpcMessage;
  readonly length: number;
}

/** Serves a batch. An error with an `ErrorInfo` means that no call has started. */
export async function serveGrpcBatch(listener: GrpcBatchListener, stream: BatchStream): Promise<void> {
  let items: readonly GrpcMessage[];
  try {
    items = parseEnvelope(listener, stream);
  } catch (error) {
    const rejected = { call: stream, target: undefined, requestId: listener.newRequestId() };
    return void stream.emit('error', await rejectGrpcCall(listener, rejected, error));
  }
  const { connections } = listener;
  const remote = stream.getPeer();
  const cancelled = new AbortController();
  stream.once('cancelled', () => cancelled.abort());
  const origin = listener.resolveOrigin(stream);
  const itemListener = { ...listener, resolveOrigin: () => origin };
  try {
    await runBatch<GrpcMessage, Result>(
      items,
      {
        signal: cancelled.signal,
        reserve: () => connections.reserve(remote),
        authenticate: (token) => connections.authenticate(remote, token),
        write: (results, _isLast, onSent) => stream.write({ results: results.map(({ message }) => message) }, onSent),
      },
      listener.handle,
      {
        serveItem: (item, context) => serveItem(itemListener, stream, item, context),
        buildErrorResult: (index, error) => toErrorResult(index, toGrpcError(error, '')),
      },
    );
    stream.end();
  } catch (error) {
    if (!(error instanceof LockstepError)) listener.onFault(error, '');
    // A status would wait behind the unread results, and keep them in memory.
    connections.close(remote);
  }
}

function parseEnvelope(listener: GrpcBatchListener, stream: BatchStream): readonly GrpcMessage[] {
  parseGrpcCallMetadata(stream, listener);
  if (listener.refusesBatches) rejectDisabledBatch();
  if (stream.request instanceof UndecodableMessage) throw stream.request.error;
  const { calls } = stream.request;
  const items = Array.isArray(calls) ? calls.filter(isObject) : [];
  checkBatchEnvelope(Object.keys(stream.metadata.toJSON()), items.length);
  return items;
}

async function serveItem(
  listener: GrpcBatchListener,
  stream: BatchStream,
  item: GrpcMessage,
  { index, handle }: BatchItemContext,
): Promise<Result> {
  const { method: path, request: bytes, timeout_ms: timeoutMs } = item;
  const method = typeof path === 'string' ? listener.methods.get(path) : undefined;
  if (method === undefined)
    return { message: { index, code: status.UNIMPLEMENTED, message: 'no such unary method' }, length: 0 };
  const metadata = new Metadata();
  let headers: ItemHeaders = {};
  let request: GrpcMessage | UndecodableMessage;
  try {
    headers = parseItemHeaders(item['metadata']);
    for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
    const decoded = method.codec.requestDeserialize(Buffer.isBuffer(bytes) ? bytes : Buffer.alloc(0));
    request = decoded instanceof UndecodableMessage ? decoded : { ...decoded };
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    request = new UndecodableMessage(error);
  }
  const ownDeadlineMs = typeof timeoutMs === 'number' && timeoutMs > 0 ? listener.nowMs() + timeoutMs : Infinity;
  const call: GrpcCall = {
    metadata,
    getPeer: () => stream.getPeer(),
    getPath: () => method.codec.path,
    getDeadline: () => Math.min(Number(stream.getDeadline()), ownDeadlineMs),
    getAuthContext: () => stream.getAuthContext(),
  };
  const merged = mergeEnvelopeHeaders(headers, {
    headerNames: () => Object.keys(stream.metadata.toJSON()),
    headerValues: (name) => stream.metadata.get(name).map(String),
  });
  const answer = await answerUnaryCall(listener, method, { call, request }, (parsed) =>
    handle({ ...parsed, ...merged }),
  );
  if (answer.error === null) {
    const response = method.codec.responseSerialize(answer.message);
    return { message: { index, response }, length: response.length };
  }
  return toErrorResult(index, answer.error);
}

function toErrorResult(index: number, { code, details, metadata }: ReturnType<typeof toGrpcError>): Result {
  const [encoded] = metadata.get('grpc-status-details-bin');
  return { message: { index, code, message: details, status_details: encoded }, length: 3 * details.length };
}
