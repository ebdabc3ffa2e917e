import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { type HttpRelay, openHttpRelay } from '@lockstep/client/http-relay';
import { builtInNames } from '@lockstep/service/delivery/file-spec';
import { listenInDirectory } from '../listen-in-directory.ts';
import type { AgentContext } from '../workload/context.ts';
import type { ApiProxySpec } from '../workload/options.ts';
import { formatRefusal, type Upstream } from './forward-request.ts';
import { createProxyServer } from './proxy-server.ts';
import { deny } from './request-rules.ts';

/** Maximum connections of the workload, on its socket and port together. */
const connectionsMax = 128;
/**
 * Maximum connections to the port whose user is not known yet. Any local user can open them, so they count separately.
 */
const unverifiedConnectionsMax = 128;

export interface ApiProxyOptions extends ApiProxySpec, Pick<Upstream, 'session'> {
  /** The workload's directory. Whoever can enter it can use the socket. */
  readonly directory: string;
}

/** Passes a workload's API requests on to the cluster, with the workload's token. */
export class ApiProxy {
  readonly #context: Pick<AgentContext, 'connection' | 'socketTable' | 'proxyQueue'>;
  readonly #options: ApiProxyOptions;
  readonly #connections = new Set<Socket>();
  readonly #unverified = new Set<Socket>();
  /** The proxy has connections to the cluster of its own, so that its load delays no renewal and no other workload. */
  #relay: HttpRelay | undefined;
  #serve: ((socket: Socket) => Promise<void>) | undefined;
  #closeSocket: (() => Promise<void>) | undefined;
  #portListener: Server | undefined;

  constructor(context: Pick<AgentContext, 'connection' | 'socketTable' | 'proxyQueue'>, options: ApiProxyOptions) {
    this.#context = context;
    this.#options = options;
  }

  get isListening(): boolean {
    return this.#hasSocket() && (this.#options.loopback === undefined || this.#portListener !== undefined);
  }

  /** Opens the socket and the port, unless they are open. The directory must exist. Calls must not overlap. */
  async listen(): Promise<void> {
    const { directory, loopback } = this.#options;
    if (!this.#hasSocket()) {
      await this.#stopSocket();
      const listener = createListener((socket) => this.#accept(socket));
      this.#closeSocket = await listenInDirectory(listener, { directory, name: builtInNames.apiSocket, mode: 0o666 });
    }
    if (loopback === undefined || this.#portListener !== undefined) return;
    const listener = createListener((socket) => this.#verify(socket, loopback.userId));
    await once(listener.listen(loopback.port, '127.0.0.1'), 'listening');
    this.#portListener = listener;
  }

  async close(): Promise<void> {
    this.#portListener?.close();
    this.#portListener = undefined;
    await this.#stopSocket();
    for (const socket of [...this.#connections, ...this.#unverified]) socket.destroy();
    this.#relay?.close();
  }

  #hasSocket(): boolean {
    return this.#closeSocket !== undefined && existsSync(join(this.#options.directory, builtInNames.apiSocket));
  }

  async #stopSocket(): Promise<void> {
    const close = this.#closeSocket;
    this.#closeSocket = undefined;
    await close?.();
  }

  /** Reads nothing from a connection to the port unless it comes from the workload's user. */
  async #verify(socket: Socket, userId: number): Promise<void> {
    if (this.#unverified.size >= unverifiedConnectionsMax) return void socket.destroy();
    this.#unverified.add(socket);
    const peer = await this.#context.socketTable.findPeerUserId(socket).finally(() => this.#unverified.delete(socket));
    if (socket.destroyed) return;
    if (peer === userId) return await this.#accept(socket);
    const { body } = formatRefusal(deny("this port serves only the workload's Unix user"));
    const head = `HTTP/1.1 403 Forbidden\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\nConnection: close`;
    socket.write(`${head}\r\n\r\n${body.toString()}`, () => socket.destroy());
  }

  async #accept(socket: Socket): Promise<void> {
    if (this.#connections.size >= connectionsMax) return void socket.destroy();
    this.#connections.add(socket.once('close', () => this.#connections.delete(socket)));
    this.#relay ??= openHttpRelay(this.#context.connection);
    this.#serve ??= createProxyServer({ ...this.#options, relay: this.#relay }, this.#context.proxyQueue);
    await this.#serve(socket);
  }
}

function createListener(accept: (socket: Socket) => Promise<void>): Server {
  const listener = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
    accept(socket.on('error', () => socket.destroy())).catch(() => socket.destroy());
  });
  // A failure to accept, such as EMFILE, affects one client, which reconnects.
  return listener.on('error', () => undefined);
}
