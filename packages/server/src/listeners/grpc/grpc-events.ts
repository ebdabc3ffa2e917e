import { once } from 'node:events';
import type { ServerWritableStream } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { DoorReply } from '../../request/door.ts';
import { eventsPingMs, slowSubscriberMs } from '../limits.ts';
import { grpcError } from './grpc-error.ts';
import { callContext, type Message, type Target, typedTarget } from './grpc-request.ts';
import { cutShort, noStream, refusalOf, type StreamingDoor } from './grpc-streams.ts';
import { pathTemplate } from './path-template.ts';
import { Undecodable } from './strict-message.ts';
import type { ToldEvent, Subscription } from '../../request/subscription.ts';

type Stream = ServerWritableStream<Message, Message>;

const targetOf = typedTarget('read', pathTemplate('sys/events/subscribe/{event_types*}'), []);

/**
 * Serves `EventService.Subscribe` through the same route as the WebSocket, so policies, limits and auditing are
 * identical. Never rejects.
 */
export async function serveEvents(door: StreamingDoor, call: Stream, closing: AbortSignal): Promise<void> {
  const requestId = door.newRequestId();
  const gone = new AbortController();
  call.once('cancelled', () => gone.abort());
  let target: Target | undefined;
  let reply: DoorReply;
  try {
    const context = callContext(call, door.nowMs());
    if (call.request instanceof Undecodable) throw call.request.refusal;
    target = targetOf(call.request);
    reply = await door.handle({ ...context, ...target, requestId, signal: gone.signal, takesEvents: true });
  } catch (fault) {
    call.emit('error', await refusalOf(door, { call, target, requestId }, fault));
    return;
  }
  if (reply.kind !== 'events') {
    call.emit('error', grpcError(reply.kind === 'error' ? reply : noStream, requestId));
    return;
  }
  const reason = await send(call, reply.subscription, AbortSignal.any([gone.signal, closing])).then(
    () => new LockstepError('unavailable', 'the node is stopping: resume on another node'),
    (fault: unknown) => fault,
  );
  if (!call.cancelled) call.emit('error', cutShort(door, reason, requestId));
}

/** Streams events until `ended` aborts. Always closes the subscription. */
async function send(call: Stream, subscription: Subscription, ended: AbortSignal): Promise<void> {
  const close = (): void => void subscription.close();
  // Without periodic position updates, a client whose filter rarely matches would resume from a position that is no
  // longer stored.
  const sendPosition = (): void => {
    if (!call.writableNeedDrain) call.write({ position: subscription.position() });
  };
  const timer = setInterval(sendPosition, eventsPingMs);
  ended.addEventListener('abort', close);
  try {
    if (ended.aborted) return;
    sendPosition();
    for await (const event of subscription.events)
      if (!call.write({ position: event.id, event: messageOf(event) })) await drained(call, ended);
  } finally {
    clearInterval(timer);
    ended.removeEventListener('abort', close);
    close();
  }
}

async function drained(call: Stream, ended: AbortSignal): Promise<void> {
  const slow = new AbortController();
  const timer = setTimeout(() => slow.abort(), slowSubscriberMs);
  try {
    await once(call, 'drain', { signal: AbortSignal.any([ended, slow.signal]) });
  } catch (cause) {
    if (ended.aborted) return;
    throw new LockstepError('rate-limited', 'the client reads too slowly: resume from the last position', { cause });
  } finally {
    clearTimeout(timer);
  }
}

function messageOf(event: ToldEvent): Message {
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
  };
}
