import { setTimeout as pause } from 'node:timers/promises';
import type { ServiceError } from '@grpc/grpc-js';
import type { EventSubscribeResponse } from './api.generated.ts';
import {
  type RequestAttemptParams,
  type RequestAttemptResult,
  type RequestRetrier,
  transientErrorCodes,
} from './attempts.ts';
import type { Outcome, RefusedOutcome, SubscribeOptions } from './client.ts';
import { buildMetadata, createResultMapper, type GrpcMethod, type GrpcNodeConnection } from './grpc-call.ts';
import { waitForConnection } from './grpc-channel.ts';
import type { Message } from './message-codec.ts';
import { RequestError } from './request-error.ts';
import { fromResponseMessage, toRequestMessage } from './typed-message.ts';

/** Delay before an event subscription is resumed, so that a failing node is not called in a tight loop. */
const resubscribeDelayMs = 250;

export interface EventSource {
  readonly retrier: RequestRetrier;
  readonly useNode: <T>(attempt: RequestAttemptParams, send: (node: GrpcNodeConnection) => Promise<T>) => Promise<T>;
  readonly method: GrpcMethod;
  /** Aborts when the client is closed. */
  readonly closed: AbortSignal;
}

/** A subscription that a node has accepted. */
interface OpenStream {
  readonly first: Message;
  /** Returns the next message, or the reason that the stream ended. */
  readonly read: () => Promise<RequestAttemptResult<Message>>;
  readonly cancel: () => void;
}

/**
 * Streams events, and resumes from the last position on another node whenever the stream breaks. Ends when the signal
 * aborts or the client is closed.
 *
 * @throws {RequestError} If the first subscription fails, or a later one fails permanently.
 */
export async function* streamEvents(
  source: EventSource,
  request: object,
  options: SubscribeOptions = {},
): AsyncGenerator<EventSubscribeResponse> {
  const { closed } = source;
  const signal = options.signal === undefined ? closed : AbortSignal.any([closed, options.signal]);
  let message = toRequestMessage('EventSubscribeRequest', request);
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const opened = await subscribe(source, message, { ...options, signal });
    let last: RequestAttemptResult<unknown> = opened;
    if (opened.kind === 'applied') {
      let next: RequestAttemptResult<Message> = { ...opened, data: opened.data.first };
      try {
        for (; next.kind === 'applied' && !signal.aborted; next = await opened.data.read()) {
          message = { ...message, after: next.data['position'] };
          yield fromResponseMessage('EventSubscribeResponse', next.data) as object as EventSubscribeResponse;
        }
      } finally {
        opened.data.cancel();
      }
      last = next;
    }
    if (signal.aborted) return;
    if (last.kind === 'refused' && ((isFirst && last === opened) || !isTransient(last))) throw new RequestError(last);
    // The pause rejects only if the signal aborts, which ends the loop.
    await pause(resubscribeDelayMs, undefined, { signal }).catch(() => undefined);
  }
}

async function subscribe(
  { retrier, useNode, method }: EventSource,
  message: Message,
  options: SubscribeOptions,
): Promise<Outcome<OpenStream>> {
  const attempts: Promise<RequestAttemptResult<OpenStream>>[] = [];
  const outcome = await retrier.run('read', options, (attempt) => {
    // The stream outlives its attempt, so it needs the caller's signal.
    const opening = useNode(attempt, (node) =>
      openStream(node, method, message, { ...attempt, signal: options.signal }),
    );
    attempts.push(opening);
    return opening;
  });
  // An abandoned attempt can still open a stream.
  for (const opening of attempts)
    void opening.then((result) => result !== outcome && result.kind === 'applied' && result.data.cancel());
  return outcome;
}

function isTransient({ code }: RefusedOutcome): boolean {
  return transientErrorCodes.has(code) || ['rate-limited', 'deadline-exceeded', 'internal'].includes(code);
}

/** Subscribes on one node, and waits for the first message within the attempt's timeout. */
async function openStream(
  { address, channel }: GrpcNodeConnection,
  { path, request, response }: GrpcMethod,
  message: Message,
  attempt: RequestAttemptParams,
): Promise<RequestAttemptResult<OpenStream>> {
  const { timeoutMs, signal } = attempt;
  const failure = await waitForConnection(channel, timeoutMs, signal);
  if (failure !== undefined) return { kind: 'not-sent', message: `cannot connect to ${address}: ${failure}` };
  const call = channel.makeServerStreamRequest(
    path,
    request.serialize,
    response.deserialize,
    message,
    buildMetadata(attempt),
  );
  // Cancelling emits an error, possibly after the iterator has stopped listening.
  call.on('error', () => undefined);
  const toResult = createResultMapper(call, address, attempt);
  const messages = call[Symbol.asyncIterator]();
  const cancel = (): void => {
    signal?.removeEventListener('abort', cancel);
    call.cancel();
  };
  const read = (): Promise<RequestAttemptResult<Message>> =>
    messages.next().then(
      ({ done, value }) =>
        done === true ? { kind: 'unknown', message: `${address} ended the stream` } : toResult(null, value),
      (error: ServiceError) => toResult(error),
    );
  signal?.addEventListener('abort', cancel);
  const timer = setTimeout(cancel, timeoutMs);
  const first = await read();
  clearTimeout(timer);
  if (first.kind === 'applied') return { ...first, data: { first: first.data, read, cancel } };
  cancel();
  return first;
}
