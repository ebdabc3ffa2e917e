import type { Socket } from 'node:net';

/** Follows the message boundaries of a session. It keeps no message, so its memory does not depend on their size. */
export interface SessionObserver {
  /** Returns an error message for the client, if the chunk must not reach the database. */
  readonly observeClient: (chunk: Buffer) => Buffer | undefined;
  readonly observeServer: (chunk: Buffer) => void;
  /** Returns the messages that end the session, if it is between transactions and has no request in flight. */
  readonly getIdleTermination: () => { readonly toClient: Buffer; readonly toServer: Buffer } | undefined;
}

/** Copies bytes between a client and the database, after both have logged in. A slow reader slows down the writer. */
export class RelayedConnection {
  /** Resolves when the connection to the database has closed. Until then, a statement may still be running. */
  readonly closed: Promise<void>;
  readonly #client: Socket;
  readonly #server: Socket;
  readonly #observer: SessionObserver;
  #silenceMs: number | undefined;
  #silenceTimer: NodeJS.Timeout | undefined;
  #wasInterrupted = false;

  constructor(client: Socket, server: Socket, observer: SessionObserver) {
    this.#client = client;
    this.#server = server;
    this.#observer = observer;
    this.closed = waitForClose(server).then(() => {
      clearTimeout(this.#silenceTimer);
      client.destroySoon();
    });
    // The database still executes what it has received, such as a last COMMIT.
    void waitForClose(client).then(() => server.end().resume());
    client.on('data', (chunk: Buffer) => this.#copyToServer(chunk));
    server.on('data', (chunk: Buffer) => this.#copyToClient(chunk));
    client.on('drain', () => server.resume());
    server.on('drain', () => client.resume());
    client.resume();
    server.resume();
  }

  /** True if the relay closed the connection, and neither the client nor the database. */
  get wasInterrupted(): boolean {
    return this.#wasInterrupted;
  }

  /** Closes the connection once it is idle, and neither side has sent anything for `silenceMs`. */
  closeWhenIdle(silenceMs: number): void {
    if (silenceMs === this.#silenceMs) return;
    this.#silenceMs = silenceMs;
    this.#restartSilence();
  }

  destroy(): void {
    this.#wasInterrupted = true;
    this.#client.destroy();
    this.#server.destroy();
  }

  #copyToServer(chunk: Buffer): void {
    if (!this.#server.writable) return;
    const refusal = this.#observer.observeClient(chunk);
    if (refusal !== undefined) return this.#terminate(refusal, Buffer.alloc(0));
    if (!this.#server.write(chunk)) this.#client.pause();
    this.#restartSilence();
  }

  #copyToClient(chunk: Buffer): void {
    if (!this.#client.writable) {
      this.#server.destroy();
      return;
    }
    this.#observer.observeServer(chunk);
    if (!this.#client.write(chunk)) this.#server.pause();
    this.#restartSilence();
  }

  #restartSilence(): void {
    if (this.#silenceMs === undefined) return;
    clearTimeout(this.#silenceTimer);
    if (this.#silenceMs === 0) this.#closeIfIdle();
    else this.#silenceTimer = setTimeout(() => this.#closeIfIdle(), this.#silenceMs);
  }

  #closeIfIdle(): void {
    const termination = this.#observer.getIdleTermination();
    if (termination !== undefined) this.#terminate(termination.toClient, termination.toServer);
  }

  #terminate(toClient: Buffer, toServer: Buffer): void {
    if (!this.#client.writable || !this.#server.writable) return;
    this.#wasInterrupted = true;
    this.#client.end(toClient);
    this.#server.end(toServer);
  }
}

function waitForClose(socket: Socket): Promise<void> {
  return socket.closed ? Promise.resolve() : new Promise((resolve) => socket.once('close', () => resolve()));
}
