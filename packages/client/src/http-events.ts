import { WebSocket } from 'ws';
import { collect, type HttpExchange, type HttpNode, reasonOf } from './http-exchange.ts';
import { eventBytesMax, silentMsMax } from './limits.ts';

/** Result of an event subscription: rejected by the server, never connected, or closed after connecting. */
export type Listened =
  | HttpExchange
  /** `position` is the event ID from which to resume. */
  | { readonly kind: 'ended'; readonly code: number; readonly reason: string; readonly position: string };

/**
 * Receives events over a WebSocket until the node closes it or `signal` aborts. Passes each event to `onEvent` as one
 * line of JSON. Rejects if `onEvent` throws or an event is not valid JSON.
 */
export function listen(
  { address, agent }: HttpNode,
  request: { readonly target: string; readonly headers: { readonly [name: string]: string } },
  { take, signal }: { readonly take: (event: string) => void; readonly signal: AbortSignal },
): Promise<Listened> {
  return new Promise((resolve, reject) => {
    const { target, headers } = request;
    const origin = `${address.isPlain ? 'ws' : 'wss'}://${bracketed(address.host)}:${address.port}`;
    const socket = new WebSocket(`${origin}${target}`, {
      agent,
      headers,
      maxPayload: eventBytesMax,
      perMessageDeflate: false,
      handshakeTimeout: silentMsMax,
    });
    let position = '';
    // The node pings every 30 seconds with its current position in the event stream.
    let silent: NodeJS.Timeout | undefined;
    const heard = (at: unknown): void => {
      if (typeof at === 'string' && /^\d+-\d+$/.test(at)) position = at;
      clearTimeout(silent);
      silent = setTimeout(() => socket.terminate(), silentMsMax);
    };
    const stop = (): void => socket.close(1000);
    signal.addEventListener('abort', stop);
    socket.on('upgrade', ({ headers: answered }) => heard(answered['x-lockstep-events-after']));
    socket.on('ping', (data) => heard(data.toString()));
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      try {
        take(text);
        heard(JSON.parse(text).id);
      } catch (fault) {
        socket.terminate();
        reject(fault);
      }
    });
    socket.on('unexpected-response', (_request, response) => collect(response, resolve));
    // Once the socket is open, the `close` handler reports failures.
    socket.on('error', (fault) => {
      if (position === '')
        resolve({ kind: 'not-sent', message: `cannot connect to ${address.spelled}: ${reasonOf(fault)}` });
    });
    socket.on('close', (code, reason) => {
      clearTimeout(silent);
      signal.removeEventListener('abort', stop);
      resolve({ kind: 'ended', code, reason: reason.toString(), position });
    });
    if (signal.aborted) stop();
  });
}

const bracketed = (host: string): string => (host.includes(':') ? `[${host}]` : host);
