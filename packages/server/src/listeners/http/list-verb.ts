import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

// Vault clients send `LIST /v1/…`, and OpenBao clients also `SCAN /v1/…`. Node's HTTP/1 parser has a fixed method table
// and rejects both. The first such request on a connection therefore arrives as a parse error that carries its bytes.
// The connection is then fed to a new parser through a CustomVerbSocket, which replaces the verb with a known method of
// the same length. Other connections have no overhead.

interface Verb {
  readonly name: string;
  /** The verb followed by a space. */
  readonly spelled: string;
  readonly standIn: string;
  /** Offset at which the parser fails: LI could still become LINK, but no known method starts with SC. */
  readonly failsAt: number;
}

const verbs: readonly Verb[] = [
  { name: 'LIST', spelled: 'LIST ', standIn: 'LINK', failsAt: 2 },
  { name: 'SCAN', spelled: 'SCAN ', standIn: 'LOCK', failsAt: 1 },
];

/** Returns the method that the client sent, undoing the substitution of LIST and SCAN. */
export function methodOf(request: IncomingMessage): string {
  const method = request.method ?? '';
  if (!(request.socket instanceof ListSocket)) return method;
  return verbs.find(({ standIn }) => standIn === method)?.name ?? method;
}

/** Returns the underlying TCP or TLS socket, which has the client's address and certificate. */
export function networkSocket(request: IncomingMessage): Socket {
  return request.socket instanceof ListSocket ? request.socket.network : request.socket;
}

/** Lets a `CustomVerbSocket` track request boundaries. Must be called for every request before responding. */
export function noteRequest(request: IncomingMessage, response: ServerResponse): void {
  if (request.socket instanceof ListSocket) request.socket.requestStarted(request, response);
}

/**
 * Returns the request's bytes if the parse error was caused by a connection's first LIST or SCAN, otherwise undefined.
 */
export function listBytesOf(fault: Error, socket: Duplex): Buffer | undefined {
  if (!('code' in fault) || fault.code !== 'HPE_INVALID_METHOD' || socket instanceof ListSocket) return undefined;
  if (!('rawPacket' in fault) || !Buffer.isBuffer(fault.rawPacket) || !('bytesParsed' in fault)) return undefined;
  for (const verb of verbs) {
    // Number of the verb's bytes that arrived in earlier packets.
    const missing = verb.failsAt - Number(fault.bytesParsed);
    if (missing < 0 || missing > verb.failsAt) continue;
    const before = Buffer.from(verb.spelled.slice(0, missing));
    const bytes = missing === 0 ? fault.rawPacket : Buffer.concat([before, fault.rawPacket]);
    if (startsWith(verb, bytes) !== 'no') return bytes;
  }
  return undefined;
}

function startsWith({ spelled }: Verb, bytes: Buffer): 'yes' | 'no' | 'perhaps' {
  const length = Math.min(bytes.length, spelled.length);
  if (bytes.toString('latin1', 0, length) !== spelled.slice(0, length)) return 'no';
  return length === spelled.length ? 'yes' : 'perhaps';
}

/** Detaches a socket from its failed parser. `bytes` is the part of the request that the parser already consumed. */
export function moveToListSocket(network: Socket, bytes: Buffer): ListSocket {
  // Remove the failed parser's listeners, except for 'close', which frees the parser.
  for (const event of ['data', 'end', 'drain', 'error', 'timeout']) network.removeAllListeners(event);
  network.setTimeout(0);
  return new ListSocket(network, bytes);
}

/**
 * A socket wrapper that rewrites LIST and SCAN for Node's parser. Pipelined requests are not rewritten; no Vault client
 * sends them.
 */
export class ListSocket extends Duplex {
  readonly network: Socket;
  /** The start of a verb that is split across packets. */
  #held: Buffer | undefined;
  /** Whether the parser has received bytes of a request that it has not emitted yet. */
  #isStarting = false;
  #current: { readonly request: IncomingMessage; readonly response: ServerResponse } | undefined;

  constructor(network: Socket, bytes: Buffer) {
    super({ allowHalfOpen: true });
    this.network = network;
    // Node stops handling a socket's errors after CONNECT. An error has already closed the socket, so ignore it.
    this.on('error', () => undefined);
    // Adding a 'data' listener also stops the old parser from reading directly from the socket's handle.
    network.on('data', (chunk: Buffer) => this.#feed(chunk));
    network.on('end', () => this.push(null));
    network.on('error', (fault) => this.destroy(fault));
    network.on('close', () => this.destroy());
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
    let bytes = this.#held === undefined ? chunk : Buffer.concat([this.#held, chunk]);
    this.#held = undefined;
    if (this.#isBetweenRequests) {
      const found = verbs.find((verb) => startsWith(verb, bytes) !== 'no');
      if (found !== undefined && startsWith(found, bytes) === 'perhaps') {
        this.#held = bytes;
        return;
      }
      if (found !== undefined) {
        bytes = Buffer.from(bytes);
        bytes.write(found.standIn, 0, 'latin1');
      }
      this.#isStarting = true;
    }
    if (!this.push(bytes)) this.network.pause();
  }

  override _read(): void {
    this.network.resume();
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: (fault?: Error | null) => void): void {
    this.network.write(chunk, encoding, done);
  }

  override _final(done: (fault?: Error | null) => void): void {
    this.network.end(done);
  }

  override _destroy(fault: Error | null, done: (fault?: Error | null) => void): void {
    this.network.destroy(fault ?? undefined);
    done(fault);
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
