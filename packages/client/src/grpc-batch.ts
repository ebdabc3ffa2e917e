// The client's side of `SysService.Batch`.
import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import type { RequestAttemptParams, RequestAttemptResult } from './attempts.ts';
import { CallCombiner, type OutgoingBatch } from './call-combiner.ts';
import { buildMetadata, callUnary, createResultMapper, type GrpcMethod, type GrpcNodeConnection } from './grpc-call.ts';
import { toGrpcDeadline, waitForConnection } from './grpc-channel.ts';
import { batchItemBytesMax } from './limits.ts';
import type { Message } from './message-codec.ts';

type Result = RequestAttemptResult<Message>;
export type UnarySender = (method: GrpcMethod, message: Message, attempt: RequestAttemptParams) => Promise<Result>;

interface Call extends RequestAttemptParams {
  readonly method: GrpcMethod;
  readonly request: Buffer;
}

interface BatchResult {
  readonly index?: number;
  readonly code?: status;
  readonly message?: string;
  readonly status_details?: Buffer;
  readonly response?: Buffer;
}

/** Returns a function that is like `callUnary`, but combines concurrent calls. */
export function combineGrpcCalls(
  node: GrpcNodeConnection,
  getBatchMethod: () => GrpcMethod,
  delayMs: number | undefined,
): UnarySender {
  const combiner = new CallCombiner<Call, Result>(
    {
      address: node.address,
      measure,
      sendAlone: (call) =>
        callUnary(
          node,
          { ...call.method, request: { ...call.method.request, serialize: () => call.request } },
          {},
          call,
        ),
      sendBatch: (batch) => sendBatch(node, getBatchMethod(), batch),
      fail: (message, isSent) => ({ kind: isSent ? 'unknown' : 'not-sent', message }),
    },
    delayMs,
  );
  return (method, message, attempt) =>
    combiner.send({ ...attempt, method, request: method.request.serialize(message) });
}

/**
 * Covers the metadata's keys, the attempt's number, the wrap TTL, the timeout, and the tags and lengths of all fields.
 */
const callOverheadBytes = 232;

function measure({ method, request, token = '', namespace, idempotencyKey = '', epochs }: Call): number | undefined {
  const texts = [method.path, token, namespace, idempotencyKey, epochs.text];
  const bytes = texts.reduce((sum, { length }) => sum + length, request.length + callOverheadBytes);
  // grpc-js throws for a key that is not ASCII, which must not fail other calls.
  return bytes > batchItemBytesMax || /[^ -~]/.test(idempotencyKey) ? undefined : bytes;
}

async function sendBatch(
  { address, channel }: GrpcNodeConnection,
  { path, request, response }: GrpcMethod,
  batch: OutgoingBatch<Call, Result>,
): Promise<Result | 'unsupported'> {
  const deadline = toGrpcDeadline(batch.timeoutMs);
  const failure = await waitForConnection(channel, batch.timeoutMs, batch.signal);
  const sent = failure === undefined ? batch.takeRequests() : [];
  if (sent[0] === undefined)
    return { kind: 'not-sent', message: `cannot connect to ${address}: ${failure ?? 'the connection timed out'}` };
  const calls = sent.map((call) => ({
    method: call.method.path,
    request: call.request,
    metadata: buildMetadata(call).getMap(),
    timeout_ms: Math.min(Math.ceil(call.timeoutMs), 2 ** 31),
  }));
  const stream = channel.makeServerStreamRequest(
    path,
    request.serialize,
    response.deserialize,
    { calls },
    { deadline },
  );
  const toResult = createResultMapper(stream, address, sent[0]);
  batch.signal?.addEventListener('abort', () => stream.cancel());
  let hasResults = false;
  stream.on('data', ({ results = [] }: { readonly results?: readonly BatchResult[] }) => {
    hasResults = true;
    for (const result of results) {
      const call = sent[result.index ?? 0];
      if (call !== undefined) batch.onResult(result.index ?? 0, parseResult(result, call.method, toResult));
    }
  });
  return await new Promise((resolve) => {
    stream.once('end', () => resolve({ kind: 'unknown', message: 'the response to a batch lacks a result' }));
    stream.on('error', (error: ServiceError) => {
      if (hasResults) return resolve({ kind: 'unknown', message: `no response from ${address}: ${error.details}` });
      resolve(unsupportedCodes.has(error.code) ? 'unsupported' : toResult(error));
    });
  });
}

/** The statuses with which a node or a proxy refuses a batch before any call starts. */
const unsupportedCodes: ReadonlySet<status> = new Set([
  status.UNIMPLEMENTED,
  status.INVALID_ARGUMENT,
  status.PERMISSION_DENIED,
  status.UNAUTHENTICATED,
]);

function parseResult(
  { code = status.OK, message = '', status_details: details, response = Buffer.alloc(0) }: BatchResult,
  method: GrpcMethod,
  toResult: ReturnType<typeof createResultMapper>,
): Result {
  if (code !== status.OK) {
    const metadata = new Metadata();
    if (details !== undefined) metadata.set('grpc-status-details-bin', details);
    return toResult({ code, details: message, metadata });
  }
  try {
    return toResult(null, method.response.deserialize(response));
  } catch {
    return { kind: 'unknown', message: 'malformed result in a batch' };
  }
}
