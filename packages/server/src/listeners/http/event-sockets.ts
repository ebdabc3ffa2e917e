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

/** Node takes a connection out of its hands for these requests alone. To all others `Upgrade` says nothing, as RFC 9110 allows. */
export function asksForEvents(request: IncomingMessage): boolean {
  const { method, url = '', headers } = request;
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket';
  return isWebSocket && method === 'GET' && url.startsWith(eventsTarget) && !hasBody(request);
}

interface Awaited {
  readonly socket: Duplex;
  /** What the client has sent already, though nobody has agreed. */
  readonly head: Buffer;
}

/** The WebSockets of one door. Nobody has one before his request was admitted like any other; they only tell, and take nothing. */
export class EventSockets {
  readonly #server = new WebSocketServer({
    noServer: true,
    maxPayload: subscriberMessageBytesMax,
    perMessageDeflate: false,
    // Whoever pings and never reads would have the answers pile up.
    autoPong: false,
  });
  readonly #awaited = new WeakMap<ServerResponse, Awaited>();
  readonly #beginnings = new WeakMap<IncomingMessage, string>();
  readonly #onFault: (fault: unknown, requestId: string) => void;
  readonly #heard: (request: IncomingMessage) => void;

  constructor(parts: {
    readonly onFault: (fault: unknown, requestId: string) => void;
    /** A client has shown that it is still there. */
    readonly heard: (request: IncomingMessage) => void;
  }) {
    this.#onFault = parts.onFault;
    this.#heard = parts.heard;
    // So that who is cut off before the first event knows where to go on.
    this.#server.on('headers', (headers, request) =>
      headers.push(`X-Lockstep-Events-After: ${this.#beginnings.get(request) ?? ''}`),
    );
  }

  /** Attaches the response that can refuse an upgrade. Returns false if it had to close the connection instead. */
  await(response: ServerResponse, awaited: Awaited): boolean {
    const { socket } = awaited;
    // Node has let go of it, and of its errors.
    socket.on('error', () => socket.destroy());
    try {
      // An upgraded connection is a stream like any other, whatever its type says.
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
    if (awaited === undefined) throw new Error('events were answered to who takes none');
    const { socket, head } = awaited;
    const { subscription, requestId } = answer;
    // Where the handshake fails `ws` refuses it, and closes the connection.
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

  /** Whoever listened goes to another node, and on from where he was. */
  close(): void {
    for (const opened of this.#server.clients) {
      opened.close(1001, 'the node stops');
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
      // With how far it has come, also where nothing was for this client.
      opened.ping(position());
    }, eventsPingMs);
    opened.on('pong', () => {
      isThere = true;
      this.#heard(request);
    });
    opened.on('ping', (data) => {
      if (opened.bufferedAmount < eventBytesWaitingMax) opened.pong(data);
    });
    // Nothing is taken here: a client that talks has mistaken the address.
    opened.on('message', () => opened.close(1003, 'this node only tells'));
    // What breaks the protocol is closed by `ws`, with the code for it.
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

/** Resolves once the client has taken enough for more to be sent, or is gone. Throws where it takes too long. */
async function room(opened: WebSocket): Promise<void> {
  const begun = performance.now();
  while (opened.bufferedAmount > eventBytesWaitingMax && opened.readyState === opened.OPEN) {
    if (performance.now() - begun > slowSubscriberMs) throw new LockstepError('rate-limited', 'too slow');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** RFC 6455 7.4.1: "policy violation" for who may not, "try again later" (1013) for who may elsewhere or then. */
function closeCodeOf({ code }: LockstepError): number {
  return code === 'denied' || code === 'failed-precondition' ? 1008 : 1013;
}

/** Why, and from where to go on. */
function reasonOf({ message }: LockstepError, position: string): string {
  const place = `; after=${position}`;
  return `${message.slice(0, closeReasonBytesMax - place.length)}${place}`;
}
