import type { ApiRequest, ApiResponse, RequestHandler } from '../../request/api-request.ts';
import type { PublishedEvent } from '../../request/subscription.ts';
import type { RelayMethods, RelayResult, WorkerMethods } from './protocol.ts';
import { decodeRequest, type EncodedRequest, encodeResponse } from './relay-codec.ts';
import { type ThreadChannel, toBuffer, toCloneableBytes } from './thread-channel.ts';

/**
 * Interval at which the positions of event subscriptions are sent to a worker. Listeners report them far less often.
 */
const subscriptionPositionIntervalMs = 1_000;

export interface RelayServerOptions {
  readonly worker: ThreadChannel<WorkerMethods>;
  readonly handle: RequestHandler;
  /** Returns the facts about the node that accompany a response. */
  readonly describe: (request: ApiRequest) => Omit<RelayResult, 'response'>;
  readonly onFault: (error: unknown) => void;
}

/** A streamed response or an event subscription. */
interface OpenStream {
  readonly items: AsyncIterator<Uint8Array | PublishedEvent>;
  readonly close: () => Promise<void>;
  /** Set for a subscription. `sent` is the position that the worker has. */
  readonly cursor?: { readonly position: () => string; sent: string };
}

/** Handles the requests that one worker relays to the main thread, and owns their streams. */
export class RelayServer {
  readonly #options: RelayServerOptions;
  readonly #requests = new Map<number, AbortController>();
  readonly #streams = new Map<number, OpenStream>();
  readonly #timer: NodeJS.Timeout;

  constructor(options: RelayServerOptions) {
    this.#options = options;
    // A subscription's position also advances over events that its filter skips.
    this.#timer = setInterval(() => {
      for (const [id, stream] of this.#streams) this.#sendPosition(id, stream);
    }, subscriptionPositionIntervalMs);
  }

  get methods(): RelayMethods {
    return {
      relay: ({ id, request }) => this.#handle(id, request),
      abortRequest: (id) => this.#requests.get(id)?.abort(),
      readStream: (id) => this.#readStream(id),
      closeStream: (id) => this.#closeStream(id),
    };
  }

  /** Aborts all requests and closes all streams. Call it when the worker has exited. */
  close(): void {
    clearInterval(this.#timer);
    for (const disconnected of this.#requests.values()) disconnected.abort();
    for (const id of this.#streams.keys()) void this.#closeStream(id);
  }

  async #handle(id: number, encoded: EncodedRequest): Promise<RelayResult> {
    const { worker, handle, describe } = this.#options;
    const disconnected = new AbortController();
    this.#requests.set(id, disconnected);
    try {
      const request = decodeRequest(encoded, disconnected.signal, () => this.#readBody(id));
      const response = await handle(request);
      const stream = toOpenStream(response);
      if (stream !== undefined) this.#streams.set(id, stream);
      if (worker.isClosed) await this.#closeStream(id);
      return { response: encodeResponse(response), ...describe(request) };
    } finally {
      if (!this.#streams.has(id)) this.#requests.delete(id);
    }
  }

  async *#readBody(id: number): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = await this.#options.worker.call('readBody', id);
      if (chunk === undefined) return;
      yield toBuffer(chunk);
    }
  }

  async #readStream(id: number): Promise<Uint8Array | PublishedEvent | undefined> {
    const stream = this.#streams.get(id);
    if (stream === undefined) return undefined;
    try {
      const next = await stream.items.next();
      if (next.done === true) return undefined;
      return next.value instanceof Uint8Array ? toCloneableBytes(next.value) : next.value;
    } finally {
      // Send the position after an error too, because the listener tells the client where to resume.
      this.#sendPosition(id, stream);
    }
  }

  #sendPosition(id: number, { cursor }: OpenStream): void {
    if (cursor === undefined || cursor.position() === cursor.sent) return;
    cursor.sent = cursor.position();
    this.#options.worker.notify('setPosition', { id, position: cursor.sent });
  }

  async #closeStream(id: number): Promise<void> {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    this.#requests.delete(id);
    // Do not await the iterator. It may be waiting for an item, and then ends only after `close`.
    stream.items.return?.().catch(this.#options.onFault);
    await stream.close().catch(this.#options.onFault);
  }
}

function toOpenStream(response: ApiResponse): OpenStream | undefined {
  if (response.kind === 'stream') return { items: response.chunks[Symbol.asyncIterator](), close: response.close };
  if (response.kind !== 'events') return undefined;
  const { events, position, close } = response.subscription;
  return { items: events[Symbol.asyncIterator](), close, cursor: { position, sent: position() } };
}
