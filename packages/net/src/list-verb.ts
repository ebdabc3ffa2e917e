import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { getErrorCode } from '@lockstep/contract/errors';

// Vault clients send `LIST /v1/…`, and OpenBao clients also `SCAN /v1/…`. Node's HTTP/1 parser has a fixed method table
// and rejects both. The first such request on a connection therefore arrives as a parse error that carries its bytes.
// The connection is then fed to a new parser through a CustomVerbSocket, which replaces the verb with a known method of
// the same length. Other connections have no overhead.

interface Verb {
  readonly name: string;
  /** The verb followed by a space. */
  readonly prefix: string;
  readonly substitute: string;
  /**
   * Index of the verb's first character that Node's HTTP parser rejects. For LIST it is 2, because "LI" also starts the
   * known method LINK.
   */
  readonly failsAt: number;
}

const verbs: readonly Verb[] = [
  { name: 'LIST', prefix: 'LIST ', substitute: 'LINK', failsAt: 2 },
  { name: 'SCAN', prefix: 'SCAN ', substitute: 'LOCK', failsAt: 1 },
];

/** Returns the method that the client sent, undoing the substitution of LIST and SCAN. */
export function getRequestMethod(request: IncomingMessage): string {
  const method = request.method ?? '';
  if (!(request.socket instanceof CustomVerbSocket)) return method;
  return verbs.find(({ substitute }) => substitute === method)?.name ?? method;
}

/** Returns the underlying TCP or TLS socket, which has the client's address and certificate. */
export function getNetworkSocket(request: IncomingMessage): Socket {
  return request.socket instanceof CustomVerbSocket ? request.socket.network : request.socket;
}

/** Lets a `CustomVerbSocket` track request boundaries. Must be called for every request before responding. */
export function notifyCustomVerbSocketOfRequest(request: IncomingMessage, response: ServerResponse): void {
  if (request.socket instanceof CustomVerbSocket) request.socket.requestStarted(request, response);
}

/**
 * Returns the request's bytes if the parse error was caused by a connection's first LIST or SCAN, otherwise undefined.
 */
export function extractRequestFromParseError(error: Error, socket: Duplex): Buffer | undefined {
  if (getErrorCode(error) !== 'HPE_INVALID_METHOD' || socket instanceof CustomVerbSocket) return undefined;
  if (!('rawPacket' in error) || !Buffer.isBuffer(error.rawPacket) || !('bytesParsed' in error)) return undefined;
  for (const verb of verbs) {
    // Number of the verb's bytes that arrived in earlier packets.
    const missing = verb.failsAt - Number(error.bytesParsed);
    if (missing < 0 || missing > verb.failsAt) continue;
    const before = Buffer.from(verb.prefix.slice(0, missing));
    const bytes = missing === 0 ? error.rawPacket : Buffer.concat([before, error.rawPacket]);
    if (startsWith(verb, bytes) !== 'no') return bytes;
  }
  return undefined;
}

function startsWith({ prefix }: Verb, bytes: Buffer): 'yes' | 'no' | 'perhaps' {
  const length = Math.min(bytes.length, prefix.length);
  if (bytes.toString('latin1', 0, length) !== prefix.slice(0, length)) return 'no';
  return length === prefix.length ? 'yes' : 'perhaps';
}

/** Detaches a socket from its failed parser. `bytes` is the part of the request that the parser already consumed. */
export function wrapSocketForCustomVerb(network: Socket, bytes: Buffer): CustomVerbSocket {
  // Remove the failed parser's listeners, except for 'close', which frees the parser.
  for (const event of ['data', 'end', 'drain', 'error', 'timeout']) network.removeAllListeners(event);
  network.setTimeout(0);
  return new CustomVerbSocket(network, bytes);
}

/**
 * A socket wrapper that rewrites LIST and SCAN for Node's parser. Pipelined requests are not rewritten; no Vault client
 * sends them.
 */
export class CustomVerbSocket extends Duplex {
  readonly network: Socket;
  readonly #stream: Duplex;
  /** The start of a verb that is split across packets. */
  #partialVerb: Buffer | undefined;
  /** Whether the parser has received bytes of a request that it has not emitted yet. */
  #isStarting = false;
  #current: { readonly request: IncomingMessage; readonly response: ServerResponse } | undefined;

  /** @param stream - Carries the data of `network`, for example at a limited rate. */
  constructor(network: Socket, bytes: Buffer, stream: Duplex = network) {
    super({ allowHalfOpen: true });
    this.network = network;
    this.#stream = stream;
    // Ignore errors, because they have already closed the socket. This handler is needed because Node removes its own
    // after a CONNECT request.
    this.on('error', () => undefined);
    // Adding a 'data' listener has a needed side effect: Node's old HTTP parser stops reading directly from the
    // socket's native handle.
    stream.on('data', (chunk: Buffer) => this.#feed(chunk));
    stream.on('end', () => this.push(null));
    stream.on('error', (error) => this.destroy(error));
    stream.on('close', () => this.destroy());
    network.on('timeout', () => this.emit('timeout'));
    this.#feed(bytes);
  }

  requestStarted(request: IncomingMessage, response: ServerResponse): void {
    this.#isStarting = false;
    this.#current = { request, response };
  }

  get #isBetweenRequests(): boolean {
    if (this.#isStarting) return false;
    return this.#current === undefined || (this.#current.request.complete && this.#current.response.writableEnded);
  }

  #feed(chunk: Buffer): void {
    let bytes = this.#partialVerb === undefined ? chunk : Buffer.concat([this.#partialVerb, chunk]);
    this.#partialVerb = undefined;
    if (this.#isBetweenRequests) {
      const found = verbs.find((verb) => startsWith(verb, bytes) !== 'no');
      if (found !== undefined && startsWith(found, bytes) === 'perhaps') {
        this.#partialVerb = bytes;
        return;
      }
      if (found !== undefined) {
        bytes = Buffer.from(bytes);
        bytes.write(found.substitute, 0, 'latin1');
      }
      this.#isStarting = true;
    }
    if (!this.push(bytes)) this.#stream.pause();
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#stream.write(chunk, encoding, done);
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#stream.end(done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#stream.destroy(error ?? undefined);
    done(error);
  }

  // Socket methods that Node's HTTP server needs in addition to those of a stream.
  setTimeout(ms: number): this {
    this.network.setTimeout(ms);
    return this;
  }

  setNoDelay(isOn: boolean): this {
    this.network.setNoDelay(isOn);
    return this;
  }

  setKeepAlive(isOn: boolean, initialDelay: number): this {
    this.network.setKeepAlive(isOn, initialDelay);
    return this;
  }
}
