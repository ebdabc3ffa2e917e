import { assert } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import type { ApiRequest, ApiResponse } from '../../request/api-request.ts';
import type { PublishedEvent } from '../../request/subscription.ts';
import type { MainThreadMethods } from './protocol.ts';
import { decodeUnaryResponse, type EncodedResponse, encodeRequest } from './relay-codec.ts';
import { type ThreadChannel, toBuffer, toCloneableBytes } from './thread-channel.ts';

/** Sends whole requests from a worker to the main thread. Streams are pulled one item at a time, so nothing queues. */
export class RelayClient {
  /** Presented tokens that the main thread has reported as valid. For connection limits only. */
  readonly validTokens: WeakSet<Secret> = new WeakSet();
  readonly #main: ThreadChannel<MainThreadMethods>;
  readonly #bodies = new Map<number, AsyncIterator<Uint8Array>>();
  readonly #cursors = new Map<number, { position: string }>();
  #lastId = 0;
  #appliedIndex = 0;

  constructor(main: ThreadChannel<MainThreadMethods>) {
    this.#main = main;
  }

  /** The main thread's applied index at the time of its latest response. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  async relay(request: ApiRequest): Promise<ApiResponse> {
    const id = ++this.#lastId;
    const pending = this.#main.call('relay', { id, request: encodeRequest(request) });
    if (request.body !== undefined) this.#bodies.set(id, request.body[Symbol.asyncIterator]());
    const abort = (): void => this.#main.notify('abortRequest', id);
    if (request.signal.aborted) abort();
    else request.signal.addEventListener('abort', abort, { once: true });
    try {
      const { response, appliedIndex, hasSourceVaultToken } = await pending;
      this.#appliedIndex = appliedIndex;
      if (hasSourceVaultToken && request.token !== undefined) this.validTokens.add(request.token);
      return this.#decode(id, response);
    } finally {
      this.#bodies.delete(id);
    }
  }

  async readBody(id: number): Promise<Uint8Array | undefined> {
    const body = this.#bodies.get(id);
    assert(body !== undefined, 'a request body is read only before the response');
    const next = await body.next();
    return next.done === true ? undefined : toCloneableBytes(next.value);
  }

  setPosition(id: number, position: string): void {
    const cursor = this.#cursors.get(id);
    if (cursor !== undefined) cursor.position = position;
  }

  #decode(id: number, response: EncodedResponse): ApiResponse {
    if (response.kind === 'unary') return decodeUnaryResponse(response);
    const close = async (): Promise<void> => {
      this.#cursors.delete(id);
      await this.#main.call('closeStream', id);
    };
    if (response.kind === 'stream') return { ...response, chunks: this.#readChunks(id), close };
    const cursor = { position: response.position };
    this.#cursors.set(id, cursor);
    const subscription = { events: this.#readEvents(id), position: () => cursor.position, close };
    return { kind: 'events', requestId: response.requestId, subscription };
  }

  async *#readChunks(id: number): AsyncGenerator<Uint8Array> {
    for (;;) {
      const item = await this.#main.call('readStream', id);
      if (!(item instanceof Uint8Array)) return;
      yield toBuffer(item);
    }
  }

  async *#readEvents(id: number): AsyncGenerator<PublishedEvent> {
    for (;;) {
      const item = await this.#main.call('readStream', id);
      if (item === undefined || item instanceof Uint8Array) return;
      yield item;
    }
  }
}
