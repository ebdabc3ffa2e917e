import { createConnection, createServer, type Server, type Socket } from 'node:net';

/** A fault that triggers once, at chunk number `at` sent by a client. */
export interface Fault {
  readonly at: number;
  /** Injection point: before the server receives the chunk, or before the client receives the response. */
  readonly when: 'asked' | 'answered';
  /** Injects the fault. Returns the data to forward instead of the chunk, or undefined to drop it. */
  readonly run: (piece: Buffer, cut: () => void) => Promise<Buffer | undefined>;
}

/** A TCP proxy on loopback that injects faults between a client and a server. */
export class Wire {
  readonly port: number;
  /** Awaited before forwarding each response, to simulate a slow server. */
  answersAfter: () => Promise<unknown> = () => Promise.resolve();
  readonly #listener: Server;
  readonly #sockets = new Set<Socket>();
  #fault: Fault | undefined;
  #asked = 0;

  static async open(target: number): Promise<Wire> {
    const listener = createServer();
    await new Promise<void>((resolve) => {
      listener.listen(0, '127.0.0.1', resolve);
    });
    return new Wire(listener, target);
  }

  private constructor(listener: Server, target: number) {
    const address = listener.address();
    if (address === null || typeof address === 'string') throw new Error('no port was assigned');
    this.port = address.port;
    this.#listener = listener;
    listener.on('connection', (client) => this.#join(client, createConnection(target, '127.0.0.1')));
  }

  arm(fault: Fault): void {
    this.#asked = 0;
    this.#fault = fault;
  }

  /** Number of chunks sent to the server since the last `arm` call. */
  get asked(): number {
    return this.#asked;
  }

  /** Removes the fault and returns whether it was triggered. */
  disarm(): boolean {
    const isMet = this.#fault === undefined;
    this.#fault = undefined;
    return isMet;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => {
      this.#listener.close(resolve);
    });
  }

  #join(client: Socket, server: Socket): void {
    const cut = (): void => {
      client.destroy();
      server.destroy();
    };
    let later: Fault | undefined;
    client.on('data', (piece) => {
      const met = this.#met();
      later = met?.when === 'answered' ? met : undefined;
      handOn({ piece, from: client, to: server, cut }, met?.when === 'asked' ? met : undefined);
    });
    server.on('data', (piece) => {
      const met = later;
      later = undefined;
      handOn({ piece, from: server, to: client, cut }, met ?? this.#slowness());
    });
    for (const socket of [client, server]) {
      this.#sockets.add(socket);
      socket.on('error', cut);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        cut();
      });
    }
  }

  #slowness(): Pick<Fault, 'run'> {
    return { run: async (piece) => (await this.answersAfter(), piece) };
  }

  #met(): Fault | undefined {
    const fault = this.#fault;
    this.#asked++;
    if (fault === undefined || this.#asked < fault.at) return undefined;
    this.#fault = undefined;
    return fault;
  }
}

interface Piece {
  readonly piece: Buffer;
  readonly from: Socket;
  readonly to: Socket;
  readonly cut: () => void;
}

function handOn({ piece, from, to, cut }: Piece, fault: Pick<Fault, 'run'> | undefined): void {
  if (fault === undefined) return void to.write(piece);
  from.pause();
  void fault.run(piece, cut).then((changed) => {
    if (changed !== undefined && to.writable) to.write(changed);
    from.resume();
  });
}
