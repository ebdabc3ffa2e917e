import type { Socket } from 'node:net';
import type { Server } from 'node:tls';
import { formatRemoteAddress } from '@lockstep/net/bounded-connections';

/** Maximum unfinished handshakes from which a listener reads at once. Each can cost several milliseconds. */
const readingHandshakesMax = 32;
/** Time after which a listener reads from the next unfinished handshakes, if there are more. */
const handshakeReadIntervalMs = 2;

/**
 * Bounds the TLS handshakes of a listener that can continue in one event loop turn. OpenSSL processes a client's later
 * messages, such as a second ClientHello or a certificate, as soon as they are read.
 * A client could otherwise withhold them on a thousand connections, and then block the thread for seconds.
 */
export class UnfinishedHandshakes {
  /** The TCP sockets, least recently read first. */
  readonly #sockets = new Map<string, Socket>();
  readonly #reading = new Set<Socket>();
  #isScheduled = false;

  constructor(server: Server) {
    server.prependListener('secureConnection', (secure: Socket) => this.#remove(getConnectionId(secure)));
  }

  /** Call it with the TCP socket when its handshake starts. */
  add(socket: Socket): void {
    const id = getConnectionId(socket);
    this.#remove(id);
    this.#sockets.set(id, socket);
    this.#reading.add(socket);
    socket.once('close', () => {
      if (this.#sockets.get(id) === socket) this.#remove(id);
    });
    this.#schedule();
  }

  #remove(id: string): void {
    const socket = this.#sockets.get(id);
    this.#sockets.delete(id);
    if (socket !== undefined && !this.#reading.delete(socket)) callHandle(socket, 'readStart');
  }

  #schedule(): void {
    if (this.#sockets.size <= readingHandshakesMax || this.#isScheduled) return;
    this.#isScheduled = true;
    setTimeout(() => this.#rotate(), handshakeReadIntervalMs);
  }

  #rotate(): void {
    this.#isScheduled = false;
    for (const socket of this.#reading) callHandle(socket, 'readStop');
    this.#reading.clear();
    for (const [id, socket] of this.#sockets) {
      if (this.#reading.size === readingHandshakesMax || this.#reading.has(socket)) break;
      this.#sockets.delete(id);
      this.#sockets.set(id, socket);
      this.#reading.add(socket);
      callHandle(socket, 'readStart');
    }
    this.#schedule();
  }
}

function getConnectionId(socket: Socket): string {
  return `${socket.localAddress} ${formatRemoteAddress(socket)}`;
}

/** `Socket.pause` has no effect, because TLS reads from the socket's internal handle. A closed socket has none. */
function callHandle(socket: Socket, method: 'readStart' | 'readStop'): void {
  const handle: Record<typeof method, () => void> | null = Reflect.get(socket, '_handle');
  handle?.[method]();
}
