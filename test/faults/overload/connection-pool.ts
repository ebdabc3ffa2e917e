import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';

/**
 * - `reused`: only the connections that were opened in advance.
 * - `growing`: opens a connection whenever none is idle, as Go's HTTP client does.
 * - `new`: one connection for each request.
 */
export type ConnectionMode = 'reused' | 'growing' | 'new';

/** `served` is 200, `shed` is 503 with `Retry-After`, and `unsent` found no idle connection. */
export type Outcome = 'served' | 'shed' | 'closed' | 'timeout' | 'unsent' | 'failed';

export interface PoolOptions {
  readonly port: number;
  readonly ca: string;
  readonly localAddress: string;
  readonly mode: ConnectionMode;
}

const timeoutMs = 5_000;

/** A minimal HTTP client. Node's own costs too much to offer three times a node's capacity from the same machine. */
export class ConnectionPool {
  readonly #options: PoolOptions;
  readonly #secureContext: SecureContext;
  readonly #idle = new Set<TLSSocket>();

  constructor(options: PoolOptions) {
    this.#options = options;
    this.#secureContext = createSecureContext({ ca: options.ca, ecdhCurve: 'X25519' });
  }

  /** Opens connections, and sends `request` on each, so that the node counts them as authenticated. */
  async open(count: number, request: Buffer): Promise<void> {
    const openSome = async (): Promise<void> => {
      while (this.#idle.size < count) {
        const outcome = await this.#exchange(this.#connect(), request);
        if (outcome !== 'served') throw new Error(`the first request on a connection ended as ${outcome}`);
      }
    };
    await Promise.all(Array.from({ length: 16 }, openSome));
  }

  send(request: Buffer): Promise<Outcome> {
    const [idle] = this.#idle;
    if (idle === undefined && this.#options.mode === 'reused') return Promise.resolve('unsent');
    if (idle !== undefined) this.#idle.delete(idle);
    return this.#exchange(idle ?? this.#connect(), request);
  }

  close(): void {
    for (const socket of this.#idle) socket.destroy();
  }

  #connect(): TLSSocket {
    const { port, localAddress } = this.#options;
    const options = { host: '127.0.0.1', port, localAddress, secureContext: this.#secureContext };
    const socket = connect(options).setNoDelay();
    return socket.on('error', () => undefined).on('close', () => this.#idle.delete(socket));
  }

  #exchange(socket: TLSSocket, request: Buffer): Promise<Outcome> {
    return new Promise((resolve) => {
      let received = '';
      const end = (outcome: Outcome): void => {
        clearTimeout(timer);
        socket.off('data', onData).off('close', onClose);
        if (this.#options.mode !== 'new' && (outcome === 'served' || outcome === 'shed')) this.#idle.add(socket);
        else socket.destroy();
        resolve(outcome);
      };
      const onClose = (): void => end('closed');
      const onData = (chunk: Buffer): void => {
        received += chunk.toString('latin1');
        const outcome = parseResponse(received);
        if (outcome !== undefined) end(outcome);
      };
      const timer = setTimeout(end, timeoutMs, 'timeout');
      socket.on('data', onData).on('close', onClose).write(request);
    });
  }
}

/** Returns undefined while the response is incomplete. */
function parseResponse(text: string): Outcome | undefined {
  const headEnd = text.indexOf('\r\n\r\n');
  if (headEnd < 0 || text.length < headEnd + 4 + Number(/Content-Length: (\d+)/.exec(text)?.[1] ?? 0)) return undefined;
  if (text.startsWith('HTTP/1.1 200')) return 'served';
  return text.startsWith('HTTP/1.1 503') && text.includes('Retry-After: ') ? 'shed' : 'failed';
}

/** Encodes a request. It is a POST if it has a body. */
export function encodeRequest(path: string, token: string, body?: object): Buffer {
  const json = body === undefined ? '' : JSON.stringify(body);
  const head = `${body === undefined ? 'GET' : 'POST'} /v1/${path} HTTP/1.1\r\nHost: localhost\r\nX-Vault-Token: ${token}`;
  return Buffer.from(`${head}\r\nContent-Length: ${json.length}\r\n\r\n${json}`);
}
