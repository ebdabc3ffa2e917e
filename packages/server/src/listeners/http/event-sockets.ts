import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { LockstepError } from '@lockstep/contract/errors';
import { type ClusterEpoch, epochHeader, formatEpochHeader } from '../epoch-header.ts';
import { toCloudEvent } from '../../features/api/events/published-event.ts';
import type { ApiResponse } from '../../request/api-request.ts';
import { subscriberPingIntervalMs, slowSubscriberTimeoutMs } from '../limits.ts';
import { hasBody } from './http-body.ts';

/** Maximum WebSocket message size from an event subscriber, which only needs to respond to pings. */
const subscriberMessageBytesMax = 1_024;
/** Maximum bytes of events buffered for one client. Further events are read from the state as the client catches up. */
const eventBufferBytesMax = 64 * 1024;
/**
 * Maximum bytes that an event subscriber may send between two server pings. The limit is needed because rate limit
 * quotas do not cover WebSocket frames.
 */
export const bytesFromSubscriberBetweenPingsMax: number = 16 * 1024;
/** Maximum size of a WebSocket close reason: 125 bytes minus the status code (RFC 6455, section 5.5). */
const webSocketCloseReasonBytesMax = 123;

type EventsReply = Extract<ApiResponse, { kind: 'events' }>;

/** Matches the route's path, after any namespace prefix. */
const eventsTarget = /^\/v1\/(?:[^?]*\/)?sys\/events\/subscribe\//;

/**
 * Returns whether the request is a WebSocket upgrade for events. Other `Upgrade` headers are ignored, as RFC 9110
 * allows.
 */
export function isEventUpgradeRequest(request: IncomingMessage): boolean {
  const { method, url = '', headers } = request;
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket';
  return isWebSocket && method === 'GET' && eventsTarget.test(url) && !hasBody(request);
}

interface PendingUpgrade {
  readonly socket: Duplex;
  /** Bytes that the client sent before the upgrade was accepted. */
  readonly head: Buffer;
}

/**
 * Manages a listener's event WebSockets. A connection is upgraded only after its request is authorized, and accepts no
 * client messages.
 */
export class EventWebSocketServer {
  readonly #server = new WebSocketServer({
    noServer: true,
    maxPayload: subscriberMessageBytesMax,
    perMessageDeflate: false,
    // Disable automatic pongs, which would pile up in memory if a client sends pings but never reads.
    autoPong: false,
  });
  readonly #pendingUpgrades = new WeakMap<ServerResponse, PendingUpgrade>();
  readonly #startPositions = new WeakMap<IncomingMessage, string>();
  readonly #onFault: (error: unknown, requestId: string) => void;
  readonly #onActivity: (request: IncomingMessage) => void;
  readonly #membersIndex: (() => number) | undefined;

  constructor(parts: {
    readonly onFault: (error: unknown, requestId: string) => void;
    readonly clusterEpoch: ClusterEpoch | undefined;
    readonly membersIndex?: () => number;
    /** Called when a client responds to a ping. */
    readonly onActivity: (request: IncomingMessage) => void;
  }) {
    this.#onFault = parts.onFault;
    this.#onActivity = parts.onActivity;
    this.#membersIndex = parts.membersIndex;
    // Send the start position, so that a client disconnected before its first event can resume.
    this.#server.on('headers', (headers, request) => {
      headers.push(`X-Lockstep-Events-After: ${this.#startPositions.get(request) ?? ''}`);
      if (parts.clusterEpoch !== undefined) headers.push(`${epochHeader}: ${formatEpochHeader(parts.clusterEpoch)}`);
    });
  }

  /**
   * Attaches an HTTP response to a socket that requests an upgrade, so that an error can still be sent. Closes the
   * socket and returns false if that fails.
   */
  prepareUpgrade(response: ServerResponse, upgrade: PendingUpgrade): boolean {
    const { socket } = upgrade;
    // Node removes its own error handler from a socket after an upgrade request.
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
    this.#pendingUpgrades.set(response, upgrade);
    return true;
  }

  isUpgradePending(response: ServerResponse): boolean {
    return this.#pendingUpgrades.has(response);
  }

  open(response: ServerResponse, apiResponse: EventsReply): void {
    const upgrade = this.#pendingUpgrades.get(response);
    if (upgrade === undefined) throw new Error('the handler returned an event stream for a request without an upgrade');
    const { socket, head } = upgrade;
    const { subscription, requestId } = apiResponse;
    // If the handshake fails, `ws` rejects it and closes the connection.
    socket.once('close', () => void subscription.close());
    if (socket.destroyed) return void subscription.close();
    response.detachSocket(socket as Parameters<ServerResponse['detachSocket']>[0]);
    this.#startPositions.set(response.req, subscription.position());
    this.#server.handleUpgrade(response.req, socket, head, (webSocket) => {
      this.#keepAlive(webSocket, response.req, subscription.position);
      sendEvents(webSocket, apiResponse).catch((error: unknown) => {
        this.#onFault(error, requestId);
        webSocket.terminate();
      });
    });
  }

  /** Closes all WebSockets. Clients can resume from their last position on another node. */
  close(reason: string): void {
    for (const webSocket of this.#server.clients) {
      webSocket.close(1001, reason);
      setTimeout(() => webSocket.terminate(), 1_000).unref();
    }
  }

  #keepAlive(webSocket: WebSocket, request: IncomingMessage, position: () => string): void {
    let isAlive = true;
    let receivedBytes = 0;
    let reportedIndex = this.#membersIndex?.();
    request.socket.on('data', (data: Buffer) => {
      receivedBytes += data.length;
      if (receivedBytes > bytesFromSubscriberBetweenPingsMax) webSocket.terminate();
    });
    const timer = setInterval(() => {
      if (!isAlive) return webSocket.terminate();
      isAlive = false;
      receivedBytes = 0;
      // Send the position in the event history with each ping, so that the client can resume from there even if no
      // event matched its filter.
      webSocket.ping(position());
    }, subscriberPingIntervalMs);
    webSocket.on('pong', () => {
      isAlive = true;
      this.#onActivity(request);
    });
    webSocket.on('ping', (data) => {
      if (webSocket.bufferedAmount >= eventBufferBytesMax) return;
      webSocket.pong(data);
      // This saves agents from polling the members. Other clients ignore an unsolicited pong (RFC 6455, section 5.5.3).
      const index = this.#membersIndex?.();
      if (index !== reportedIndex) webSocket.pong('members');
      reportedIndex = index;
    });
    // The stream is one-way, so any client message is an error.
    webSocket.on('message', () => webSocket.close(1003, 'client messages are not supported'));
    // `ws` closes the connection on protocol errors, with the matching close code.
    webSocket.on('error', () => undefined);
    webSocket.on('close', () => clearInterval(timer));
  }
}

async function sendEvents(webSocket: WebSocket, { subscription }: EventsReply): Promise<void> {
  try {
    for await (const event of subscription.events) {
      webSocket.send(JSON.stringify(toCloudEvent(event)));
      await waitForDrain(webSocket);
      if (webSocket.readyState !== webSocket.OPEN) return;
    }
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    webSocket.close(getCloseCode(error), formatCloseReason(error, subscription.position()));
  } finally {
    await subscription.close();
  }
}

/**
 * Waits until the send buffer has drained or the socket has closed. Throws `rate-limited` after
 * `slowSubscriberTimeoutMs`.
 */
async function waitForDrain(webSocket: WebSocket): Promise<void> {
  const startMs = performance.now();
  while (webSocket.bufferedAmount > eventBufferBytesMax && webSocket.readyState === webSocket.OPEN) {
    if (performance.now() - startMs > slowSubscriberTimeoutMs) throw new LockstepError('rate-limited', 'too slow');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/**
 * Returns close code 1008 (policy violation, RFC 6455 section 7.4.1) for permanent errors, otherwise 1013 (try again
 * later).
 */
function getCloseCode({ code }: LockstepError): number {
  return code === 'denied' || code === 'failed-precondition' ? 1008 : 1013;
}

/** Formats a close reason from the error message and the position to resume from. */
function formatCloseReason({ message }: LockstepError, position: string): string {
  const suffix = `; after=${position}`;
  return `${message.slice(0, webSocketCloseReasonBytesMax - suffix.length)}${suffix}`;
}
