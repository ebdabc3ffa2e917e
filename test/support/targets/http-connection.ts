import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { type HttpResponse, parseHttpResponse } from './http-response.ts';

/** Time after which a response counts as lost. Longer than two elections. */
const responseTimeoutMs = 10_000;

/**
 * Minimal HTTP/1.1 client for benchmarks, with one request at a time. Avoids `node:http`, which uses more CPU per read
 * than the server under test.
 */
export class HttpConnection {
  readonly #socket: Socket;
  #text = '';
  #waiting: ((response: HttpResponse | undefined) => void) | undefined;
  #isOpen = true;

  private constructor(socket: Socket, timeoutMs: number) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => this.#receive(text));
    socket.on('close', () => this.#end());
    socket.setTimeout(timeoutMs, () => {
      if (this.#waiting !== undefined) socket.destroy();
    });
  }

  /**
   * Connects to `address` with a full TLS handshake by default. Returns undefined if the connection fails.
   *
   * @param ca - PEM CA certificate, or a context that trusts it.
   *   Reusing a context avoids parsing the certificate again.
   * @param resumption - Holds the last TLS session that the server has sent. If set, the client offers to resume it.
   */
  static async open(
    address: string,
    ca: string | SecureContext | undefined,
    timeoutMs: number = responseTimeoutMs,
    resumption?: { session?: Buffer },
  ): Promise<HttpConnection | undefined> {
    const { protocol, hostname: host, port } = new URL(address);
    const isTls = protocol === 'https:';
    const to = { host, port: Number(port === '' ? (isTls ? 443 : 80) : port) };
    const trust = typeof ca === 'object' ? { secureContext: ca } : { ca };
    const socket = isTls ? connectTls({ ...to, ...trust, ...resumption }) : connectPlain(to);
    if (resumption !== undefined) socket.on('session', (session: Buffer) => (resumption.session = session));
    return await new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), timeoutMs);
      // Errors close the socket, so the close handler covers them.
      socket.on('error', () => undefined);
      socket.once('close', () => {
        clearTimeout(timer);
        resolve(undefined);
      });
      socket.once(isTls ? 'secureConnect' : 'connect', () => {
        clearTimeout(timer);
        resolve(new HttpConnection(socket, timeoutMs));
      });
    });
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sends a raw request. Returns undefined if the connection closes before the response is complete. */
  async send(request: string | Uint8Array): Promise<HttpResponse | undefined> {
    return await new Promise((resolve) => {
      if (!this.#isOpen) {
        resolve(undefined);
        return;
      }
      this.#waiting = resolve;
      this.#socket.write(request);
    });
  }

  close(): void {
    this.#isOpen = false;
    this.#socket.destroy();
  }

  #receive(text: string): void {
    this.#text += text;
    const response = parseHttpResponse(this.#text);
    if (response === undefined) return;
    this.#text = '';
    if (!response.isKeepAlive) this.close();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(response);
  }

  #end(): void {
    this.#isOpen = false;
    this.#waiting?.(undefined);
    this.#waiting = undefined;
  }
}
