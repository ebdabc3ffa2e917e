import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { LockstepError } from '@lockstep/contract/errors';
import { cloudEvent } from '../../features/events/told-event.ts';
import type { DoorReply } from '../../request/door.ts';
import {
  closeReasonBytesMax,
  eventBytesWaitingMax,
  eventsPingMs,
  slowSubscriberMs,
  subscriberBytesMax,
  subscriberMessageBytesMax,
} from '../limits.ts';
import { hasBody } from './http-body.ts';

type EventsReply = Extract<DoorReply, { kind: 'events' }>;

const eventsTarget = '/v1/sys/events/subscribe/';

/**
 * Returns whether the request is a WebSocket upgrade for events. Other `Upgrade` headers are ignored, as RFC 9110
 * allows.
 */
export function asksForEvents(request: IncomingMessage): boolean {
  const { method, url = '', headers } = request;
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket';
  return isWebSocket && method === 'GET' && url.startsWith(eventsTarget) && !hasBody(request);
}

interface Awaited {
  readonly socket: Duplex;
  /** Bytes that the client sent before the upgrade was accepted. */
  readonly head: Buffer;
}

/**
 * Manages a listener's event WebSockets. A connection is upgraded only after its request is authorized, and accepts no
 * client messages.
 */
export class EventSockets {
  readonly #server = new WebSocketServer({
    noServer: true,
    maxPayload: subscriberMessageBytesMax,
    perMessageDeflate: false,
    // Automatic pongs would accumulate for a client that pings but never reads.
    autoPong: false,
  });
  readonly #awaited = new WeakMap<ServerResponse, Awaited>();
  readonly #beginnings = new WeakMap<IncomingMessage, string>();
  readonly #onFault: (fault: unknown, requestId: string) => void;
  readonly #heard: (request: IncomingMessage) => void;

  constructor(parts: {
    readonly onFault: (fault: unknown, requestId: string) => void;
    /** Called when a client responds to a ping. */
    readonly heard: (request: IncomingMessage) => void;
  }) {
    this.#onFault = parts.onFault;
    this.#heard = parts.heard;
    // Send the start position, so that a client disconnected before its first event can resume.
    this.#server.on('headers', (headers, request) =>
      headers.push(`X-Lockstep-Events-After: ${this.#beginnings.get(request) ?? ''}`),
    );
  }

  /** Attaches the response that can refuse an upgrade. Returns false if it had to close the connection instead. */
  await(response: ServerResponse, awaited: Awaited): boolean {
    const { socket } = awaited;
    // Node no longer handles this socket's errors.
    socket.on('error', () => socket.destroy());
    try {
      // The upgraded connection is typed as a Duplex, but works as a socket here.
      response.assignSocket(socket as Parameters<ServerResponse['assignSocket']>[0]);
    } catch {
      // The client pipelined the upgrade, and an earlier response still owns the socket.
      socket.destroy();
      return false;
    }
    response.shouldKeepAlive = false;
    response.once('finish', () => socket.end(() => socket.destroy()));
    this.#awaited.set(response, awaited);
    return true;
  }

  isAwaited(response: ServerResponse): boolean {
    return this.#awaited.has(response);
  }

  open(response: ServerResponse, answer: EventsReply): void {
    const awaited = this.#awaited.get(response);
    if (awaited === undefined) throw new Error('the handler returned an event stream for a request without an upgrade');
    const { socket, head } = awaited;
    const { subscription, requestId } = answer;
    // If the handshake fails, `ws` rejects it and closes the connection.
    socket.once('close', () => void subscription.close());
    if (socket.destroyed) return void subscription.close();
    response.detachSocket(socket as Parameters<ServerResponse['detachSocket']>[0]);
    this.#beginnings.set(response.req, subscription.position());
    this.#server.handleUpgrade(response.req, socket, head, (opened) => {
      this.#keep(opened, response.req, subscription.position);
      tell(opened, answer).catch((fault: unknown) => {
        this.#onFault(fault, requestId);
        opened.terminate();
      });
    });
  }

  /** Closes all WebSockets. Clients can resume from their last position on another node. */
  close(): void {
    for (const opened of this.#server.clients) {
      opened.close(1001, 'the node is stopping');
      setTimeout(() => opened.terminate(), 1_000).unref();
    }
  }

  #keep(opened: WebSocket, request: IncomingMessage, position: () => string): void {
    let isThere = true;
    let receivedBytes = 0;
    request.socket.on('data', (data: Buffer) => {
      receivedBytes += data.length;
      if (receivedBytes > subscriberBytesMax) opened.terminate();
    });
    const timer = setInterval(() => {
      if (!isThere) return opened.terminate();
      isThere = false;
      receivedBytes = 0;
      // The ping carries the current position, which advances even if no event matched.
      opened.ping(position());
    }, eventsPingMs);
    opened.on('pong', () => {
      isThere = true;
      this.#heard(request);
    });
    opened.on('ping', (data) => {
      if (opened.bufferedAmount < eventBytesWaitingMax) opened.pong(data);
    });
    // The stream is one-way, so any client message is an error.
    opened.on('message', () => opened.close(1003, 'client messages are not supported'));
    // `ws` closes the connection on protocol errors, with the matching close code.
    opened.on('error', () => undefined);
    opened.on('close', () => clearInterval(timer));
  }
}

async function tell(opened: WebSocket, { subscription }: EventsReply): Promise<void> {
  try {
    for await (const event of subscription.events) {
      opened.send(JSON.stringify(cloudEvent(event)));
      await room(opened);
      if (opened.readyState !== opened.OPEN) return;
    }
  } catch (fault) {
    if (!(fault instanceof LockstepError)) throw fault;
    opened.close(closeCodeOf(fault), reasonOf(fault, subscription.position()));
  } finally {
    await subscription.close();
  }
}

/** Waits until the send buffer has drained or the socket has closed. Throws `rate-limited` after `slowSubscriberMs`. */
async function room(opened: WebSocket): Promise<void> {
  const begun = performance.now();
  while (opened.bufferedAmount > eventBytesWaitingMax && opened.readyState === opened.OPEN) {
    if (performance.now() - begun > slowSubscriberMs) throw new LockstepError('rate-limited', 'too slow');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/**
 * Returns close code 1008 (policy violation, RFC 6455 section 7.4.1) for permanent errors, otherwise 1013 (try again
 * later).
 */
function closeCodeOf({ code }: LockstepError): number {
  return code === 'denied' || code === 'failed-precondition' ? 1008 : 1013;
}

/** Formats a close reason from the error message and the position to resume from. */
function reasonOf({ message }: LockstepError, position: string): string {
  const place = `; after=${position}`;
  return `${message.slice(0, closeReasonBytesMax - place.length)}${place}`;
}
