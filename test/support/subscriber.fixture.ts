import { once } from 'node:events';
import { WebSocket } from 'ws';
import type { TestNode } from './cluster/test-node.ts';

/** The fields of a received CloudEvent that tests use. */
export interface ReceivedEvent {
  readonly id: string;
  readonly source: string;
  readonly type: string;
  readonly specversion: string;
  readonly time: string;
  readonly data: {
    readonly event: { readonly id: string; readonly metadata: { readonly [name: string]: string } };
    readonly event_type: string;
    readonly namespace?: string;
    readonly plugin_info: { readonly [name: string]: string };
  };
}

export interface TestSubscriber {
  /** Resolves with the next event. Rejects if the connection closes first. */
  readonly next: () => Promise<ReceivedEvent>;
  /** Resolves with the close code and reason when the connection closes. */
  readonly ended: () => Promise<string>;
  readonly socket: WebSocket;
  readonly close: () => void;
}

/** Subscribes over a WebSocket. Rejects with the response's status and body if the upgrade fails. */
export async function subscribeToEvents(
  node: Pick<TestNode, 'http' | 'rootToken'> & { readonly namespace?: string },
  types: string,
  token: string = node.rootToken,
  extraQuery = '',
): Promise<TestSubscriber> {
  const { namespace = '' } = node;
  const address = `${node.http.replace(/^http/, 'ws')}/v1/${namespace}sys/events/subscribe/${types}?json=true${extraQuery}`;
  const socket = new WebSocket(address, { headers: { 'X-Vault-Token': token } });
  const events: ReceivedEvent[] = [];
  let end: string | undefined;
  const notifier = new EventTarget();
  socket.on('message', (data: Buffer) => {
    events.push(JSON.parse(data.toString()));
    notifier.dispatchEvent(new Event('news'));
  });
  socket.on('close', (code, reason) => {
    end = `${code} ${reason.toString()}`;
    notifier.dispatchEvent(new Event('news'));
  });
  await waitForOpen(socket);
  const until = async <T>(found: () => T | undefined): Promise<T> => {
    for (;;) {
      const received = found();
      if (received !== undefined) return received;
      await once(notifier, 'news');
    }
  };
  return {
    socket,
    next: () =>
      until(() => {
        const event = events.shift();
        if (event === undefined && end !== undefined) throw new Error(`ended: ${end}`);
        return event;
      }),
    ended: () => until(() => end),
    close: () => socket.close(),
  };
}

function waitForOpen(socket: WebSocket): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('open', resolve);
    socket.once('error', reject);
    socket.once('unexpected-response', (_request, response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () => reject(new Error(`${response.statusCode} ${text}`)));
    });
  });
}
