// One attempt of a gRPC call on one node.
import type { EventEmitter } from 'node:events';
import { type Client as Channel, Metadata, status, type StatusObject } from '@grpc/grpc-js';
import { discardStaleResult, type RequestAttemptParams, type RequestAttemptResult } from './attempts.ts';
import { epochHeader } from './epoch-tracker.ts';
import { decodeErrorCode, decodeErrorSubcode, decodeInvalidField, decodeRetryDelayMs } from './error-code.ts';
import { toGrpcDeadline, waitForConnection } from './grpc-channel.ts';
import { responseBytesMax } from './limits.ts';
import type { Message, MessageCodec } from './message-codec.ts';

export interface GrpcNodeConnection {
  /** The address as listed in `ClientOptions`, or as learned. */
  readonly address: string;
  readonly channel: Channel;
}

export interface GrpcMethod {
  readonly path: string;
  readonly request: MessageCodec;
  readonly response: MessageCodec;
}

/** Sends a unary request. The data of an applied result is the response message. */
export async function callUnary(
  { address, channel }: GrpcNodeConnection,
  method: GrpcMethod,
  message: Message,
  attempt: RequestAttemptParams,
): Promise<RequestAttemptResult<Message>> {
  const { timeoutMs, signal } = attempt;
  const deadline = toGrpcDeadline(timeoutMs);
  const failure = await waitForConnection(channel, timeoutMs, signal);
  if (failure !== undefined) return { kind: 'not-sent', message: `cannot connect to ${address}: ${failure}` };
  return await new Promise((resolve) => {
    const cancel = (): void => call.cancel();
    const call = channel.makeUnaryRequest(
      method.path,
      method.request.serialize,
      method.response.deserialize,
      message,
      buildMetadata(attempt),
      { deadline },
      (error, data) => {
        signal?.removeEventListener('abort', cancel);
        resolve(toResult(error, data));
      },
    );
    const toResult = createResultMapper(call, address, attempt);
    signal?.addEventListener('abort', cancel);
  });
}

/**
 * Returns a function that converts each message or error of `call` to a result, and discards those from an earlier
 * epoch.
 */
export function createResultMapper(
  call: EventEmitter,
  address: string,
  { epochs }: RequestAttemptParams,
): (error: StatusObject | null, data?: Message) => RequestAttemptResult<Message> {
  let epoch: unknown;
  call.once('metadata', (headers: Metadata) => ([epoch] = headers.get(epochHeader)));
  return (error, data = {}) => {
    const result = error === null ? ({ kind: 'applied', data, address } as const) : classifyError(error, address);
    return epochs.accept(epoch ?? error?.metadata.get(epochHeader)[0]) ? result : discardStaleResult(result, address);
  };
}

export function buildMetadata(attemptContext: RequestAttemptParams): Metadata {
  const metadata = new Metadata();
  if (attemptContext.token !== undefined) metadata.set('authorization', `Bearer ${attemptContext.token.trim()}`);
  if (attemptContext.namespace !== '') metadata.set('x-vault-namespace', attemptContext.namespace);
  if (attemptContext.idempotencyKey !== undefined) {
    metadata.set('idempotency-key', attemptContext.idempotencyKey);
    metadata.set('x-lockstep-attempt', String(attemptContext.attemptNumber));
  }
  if (attemptContext.wrapSeconds !== undefined) metadata.set('x-vault-wrap-ttl', `${attemptContext.wrapSeconds}s`);
  if (attemptContext.epochs.text !== '') metadata.set(epochHeader, attemptContext.epochs.text);
  return metadata;
}

/**
 * Classifies a gRPC error by the server's error code. A transport error does not prove that the request had no effect.
 */
function classifyError(error: StatusObject, address: string): RequestAttemptResult<never> {
  const [details] = error.metadata.get('grpc-status-details-bin');
  if (!Buffer.isBuffer(details)) return classifyByStatus(error, address);
  const code = decodeErrorCode(details);
  if (code === undefined) return classifyByStatus(error, address);
  if (code === 'outcome-unknown' || code === 'internal') return { kind: 'unknown', code, message: error.details };
  const subcode = decodeErrorSubcode(details);
  const field = decodeInvalidField(details);
  const retryAfterMs = decodeRetryDelayMs(details);
  return {
    kind: 'refused',
    code,
    message: error.details,
    ...(field === undefined ? {} : { field }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(subcode === undefined ? {} : { subcode }),
  };
}

function classifyByStatus(error: StatusObject, address: string): RequestAttemptResult<never> {
  switch (error.code) {
    // The gRPC server returns UNIMPLEMENTED before any handler runs, so the request had no effect.
    case status.UNIMPLEMENTED:
      return { kind: 'refused', code: 'unsupported-operation', message: error.details };
    case status.RESOURCE_EXHAUSTED:
      return isRequestTooLarge(error)
        ? { kind: 'refused', code: 'too-large', message: error.details }
        : { kind: 'unknown', message: error.details };
    default:
      return { kind: 'unknown', message: `no response from ${address}: ${error.details}` };
  }
}

/**
 * Returns whether a gRPC size error was caused by the request rather than the response. grpc-js uses the same wording
 * for both. They are distinguished by the size limit quoted in the message.
 */
function isRequestTooLarge({ details }: StatusObject): boolean {
  const [, limit] = /Received message larger than max \(\d+ vs\.? (\d+)\)/.exec(details) ?? [];
  return limit !== undefined && Number(limit) !== responseBytesMax;
}
