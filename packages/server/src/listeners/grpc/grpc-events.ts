import { once } from 'node:events';
import type { ServerWritableStream } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse } from '../../request/api-request.ts';
import { subscriberPingIntervalMs, slowSubscriberTimeoutMs } from '../limits.ts';
import { toGrpcError } from './grpc-error.ts';
import { parseGrpcCallMetadata, type GrpcMessage, type RouteRequest } from './grpc-request.ts';
import { toStreamError, unexpectedResponseError, rejectGrpcCall, type GrpcStreamCallbacks } from './grpc-streams.ts';
import { UndecodableMessage } from './strict-message.ts';
import type { PublishedEvent, Subscription } from '../../request/subscription.ts';

type Stream = ServerWritableStream<GrpcMessage, GrpcMessage>;

/**
 * Serves `EventService.Subscribe` through the same route as the WebSocket, so policies, limits and auditing are
 * identical. Never rejects.
 */
export async function serveGrpcEventStream(
  listener: GrpcStreamCallbacks,
  call: Stream,
  {
    closing,
    parseTarget,
  }: { readonly closing: AbortSignal; readonly parseTarget: (message: GrpcMessage) => RouteRequest },
): Promise<void> {
  const requestId = listener.newRequestId();
  const abortController = new AbortController();
  call.once('cancelled', () => abortController.abort());
  let target: RouteRequest | undefined;
  let reply: ApiResponse;
  try {
    const context = parseGrpcCallMetadata(call, listener);
    if (call.request instanceof UndecodableMessage) throw call.request.error;
    target = parseTarget(call.request);
    reply = await listener.handle({
      ...context,
      ...target,
      requestId,
      signal: abortController.signal,
      takesEvents: true,
    });
  } catch (error) {
    call.emit('error', await rejectGrpcCall(listener, { call, target, requestId }, error));
    return;
  }
  if (reply.kind !== 'events') {
    call.emit('error', toGrpcError(reply.kind === 'error' ? reply : unexpectedResponseError, requestId));
    return;
  }
  const reason = await send(call, reply.subscription, AbortSignal.any([abortController.signal, closing])).then(
    () => new LockstepError('unavailable', 'the node is stopping or unhealthy: resume on another node'),
    (error: unknown) => error,
  );
  if (!call.cancelled) call.emit('error', toStreamError(listener, reason, requestId));
}

/** Streams events until `ended` aborts. Always closes the subscription. */
async function send(call: Stream, subscription: Subscription, ended: AbortSignal): Promise<void> {
  const close = (): void => void subscription.close();
  // Periodically send the current position in the event history. Otherwise, a client whose filter rarely matches would
  // keep an old position, and could not resume once that position is pruned.
  const sendPosition = (): void => {
    if (!call.writableNeedDrain) call.write({ position: subscription.position() });
  };
  const timer = setInterval(sendPosition, subscriberPingIntervalMs);
  ended.addEventListener('abort', close);
  try {
    if (ended.aborted) return;
    sendPosition();
    for await (const event of subscription.events)
      if (!call.write({ position: event.id, event: toEventMessage(event) })) await waitForDrain(call, ended);
  } finally {
    clearInterval(timer);
    ended.removeEventListener('abort', close);
    close();
  }
}

async function waitForDrain(call: Stream, ended: AbortSignal): Promise<void> {
  const slow = new AbortController();
  const timer = setTimeout(() => slow.abort(), slowSubscriberTimeoutMs);
  try {
    await once(call, 'drain', { signal: AbortSignal.any([ended, slow.signal]) });
  } catch (cause) {
    if (ended.aborted) return;
    throw new LockstepError('rate-limited', 'the client reads too slowly: resume from the last position', { cause });
  } finally {
    clearTimeout(timer);
  }
}

function toEventMessage(event: PublishedEvent): GrpcMessage {
  return {
    id: event.id,
    source: event.source,
    time: new Date(event.timeMs).toISOString(),
    event_type: event.type,
    path: event.path,
    data_path: event.dataPath,
    mount_path: event.mountPath,
    mount_accessor: event.mountAccessor,
    metadata: event.metadata,
    namespace: event.namespace,
  };
}
