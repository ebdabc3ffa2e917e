import { WebSocket } from 'ws';
import type { JudgedResult } from './endpoints/endpoint-pool.ts';
import { epochHeader, EpochTracker } from './epoch-tracker.ts';
import { parseResponse } from './http-client.ts';
import {
  buildRequestOptions,
  readResponseBody,
  type HttpRequestResult,
  type HttpNodeConnectionPool,
  describeNetworkError,
} from './http-exchange.ts';
import { eventPingIntervalMs, requestDeadlineMsDefault } from './limits.ts';

/** Maximum size of one event. Events contain only metadata. */
const eventBytesMax = 1024 * 1024;

/** Result of an event subscription: rejected by the server, never connected, or closed after connecting. */
export type SubscriptionResult =
  | HttpRequestResult
  /** `position` is the event ID from which to resume. */
  | { readonly kind: 'ended'; readonly code: number; readonly reason: string; readonly position: string };

interface EventListeners {
  /** Called when the node has accepted the subscription. */
  readonly onOpen?: () => void;
  readonly onEvent: (event: string) => void;
  /** Called when the node reports that the cluster's members have changed. */
  readonly onMembersChange?: () => void;
  /** Called when the node has answered a ping. */
  readonly onPong?: () => void;
  readonly signal: AbortSignal;
  /** Once this tracker has seen a later epoch than the node's, the next event or ping ends the subscription. */
  readonly epochs?: EpochTracker | undefined;
}

/**
 * Receives events over a WebSocket until the node closes it or stops responding, or `signal` aborts.
 * Passes each event to `onEvent` as one line of JSON. Rejects if `onEvent` throws or an event is not valid JSON.
 */
export function subscribeToEvents(
  node: HttpNodeConnectionPool,
  request: { readonly target: string; readonly headers: { readonly [name: string]: string } },
  { onOpen, onEvent, onMembersChange, onPong, signal, epochs = new EpochTracker() }: EventListeners,
): Promise<SubscriptionResult> {
  return new Promise((resolve, reject) => {
    const { address, agent } = node;
    const { path, headers } = buildRequestOptions(node, request.target, request.headers);
    const origin = `${address.isPlain ? 'ws' : 'wss'}://${formatHost(address.host)}:${address.port}`;
    const socket = new WebSocket(`${origin}${path}`, {
      agent,
      headers: epochs.text === '' ? headers : { ...headers, [epochHeader]: epochs.text },
      maxPayload: eventBytesMax,
      perMessageDeflate: false,
      handshakeTimeout: requestDeadlineMsDefault,
    });
    let position = '';
    let epoch: unknown;
    // The node pings every 30 seconds with its current position in the event stream.
    const recordActivity = (eventId: unknown): void => {
      if (!epochs.accept(epoch)) return socket.terminate();
      if (typeof eventId === 'string' && /^\d+-\d+(-[0-9a-f]+)?$/.test(eventId)) position = eventId;
    };
    const stop = (): void => socket.close(1000);
    signal.addEventListener('abort', stop);
    socket.on('upgrade', ({ headers: responseHeaders }) => {
      epoch = responseHeaders[epochHeader];
      recordActivity(responseHeaders['x-lockstep-events-after']);
    });
    socket.on('open', () => terminateOnSilence(socket)).on('open', () => onOpen?.());
    socket.on('pong', (data) => (data.toString() === 'members' ? onMembersChange?.() : recordActivity(undefined)));
    socket.on('pong', () => onPong?.());
    socket.on('ping', (data) => recordActivity(data.toString()));
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      try {
        if (epochs.accept(epoch)) onEvent(text);
        recordActivity(JSON.parse(text).id);
      } catch (error) {
        socket.terminate();
        reject(error);
      }
    });
    socket.on('unexpected-response', (_request, response) => {
      signal.removeEventListener('abort', stop);
      readResponseBody(response, resolve);
    });
    // Once the socket is open, the `close` handler reports failures.
    socket.on('error', (error) => {
      if (position === '')
        resolve({ kind: 'not-sent', message: `cannot connect to ${address.text}: ${describeNetworkError(error)}` });
    });
    socket.on('close', (code, reason) => {
      signal.removeEventListener('abort', stop);
      resolve({ kind: 'ended', code, reason: reason.toString(), position });
    });
    if (signal.aborted) stop();
  });
}

function terminateOnSilence(socket: WebSocket): void {
  let isAlive = true;
  const check = (): void => {
    if (!isAlive) return socket.terminate();
    isAlive = false;
    socket.ping();
    timer.refresh();
  };
  // If this process was blocked, it first reads what has arrived meanwhile.
  const timer = setTimeout(() => setImmediate(check), eventPingIntervalMs).unref();
  for (const event of ['message', 'pong']) socket.on(event, () => (isAlive = true));
  socket.once('close', () => clearTimeout(timer));
}

/**
 * Returns what the end of a subscription says about its node, for `EndpointPool.record`.
 * The close codes are those of RFC 6455, section 7.4.1.
 */
export function classifySubscription(result: SubscriptionResult, node: HttpNodeConnectionPool): JudgedResult {
  if (result.kind !== 'ended') return parseResponse(result, node, '');
  if (result.code === 1006) return { kind: 'unknown' };
  return [1001, 1013].includes(result.code) ? { kind: 'refused', code: 'unavailable' } : { kind: 'applied' };
}

const formatHost = (host: string): string => (host.includes(':') ? `[${host}]` : host);
