import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type HttpAnswer, readAnswer } from './http-answer.ts';

/** Time after which a response counts as lost. Longer than two elections. */
const answerWithinMs = 10_000;

/**
 * Minimal HTTP/1.1 client for one request at a time. `node:http` would use more CPU than the server needs for a read.
 */
export class HttpConnection {
  readonly #socket: Socket;
  #text = '';
  #waiting: ((answer: HttpAnswer | undefined) => void) | undefined;
  #isOpen = true;

  private constructor(socket: Socket, withinMs: number) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => this.#take(text));
    socket.on('close', () => this.#end());
    socket.setTimeout(withinMs, () => {
      if (this.#waiting !== undefined) socket.destroy();
    });
  }

  /** Connects to `address`. Returns undefined if the connection fails. */
  static async open(
    address: string,
    ca: string | undefined,
    withinMs: number = answerWithinMs,
  ): Promise<HttpConnection | undefined> {
    const { protocol, hostname: host, port } = new URL(address);
    const isTls = protocol === 'https:';
    const to = { host, port: Number(port === '' ? (isTls ? 443 : 80) : port) };
    const socket = isTls ? connectTls({ ...to, ca }) : connectPlain(to);
    return await new Promise((resolve) => {
      const tooLate = setTimeout(() => socket.destroy(), withinMs);
      // Errors close the socket, so the close handler covers them.
      socket.on('error', () => undefined);
      socket.once('close', () => {
        clearTimeout(tooLate);
        resolve(undefined);
      });
      socket.once(isTls ? 'secureConnect' : 'connect', () => {
        clearTimeout(tooLate);
        resolve(new HttpConnection(socket, withinMs));
      });
    });
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sends a raw request. Returns undefined if the connection closes before the response is complete. */
  async send(request: string): Promise<HttpAnswer | undefined> {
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

  #take(text: string): void {
    this.#text += text;
    const answer = readAnswer(this.#text);
    if (answer === undefined) return;
    this.#text = '';
    if (!answer.isKept) this.close();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(answer);
  }

  #end(): void {
    this.#isOpen = false;
    this.#waiting?.(undefined);
    this.#waiting = undefined;
  }
}
