import { createServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { Server, status } from '@grpc/grpc-js';
import { getErrorMessage } from '@lockstep/contract/errors';
import { WireError, WireReader } from '@lockstep/contract/wire';
import { type AddMethod, StatusError } from '../grpc-methods.ts';
import { listenInDirectory } from '../listen-in-directory.ts';
import { isRefusedAs } from '../workload/send-request.ts';
import { createCallAdmission } from './call-admission.ts';
import type { IdentitySource } from './identity.ts';
import { IdentityFeed } from './identity-feed.ts';
import { InputPacer } from './input-pacer.ts';
import { JwtSvidCache } from './jwt-svids.ts';
import { connectionChargeBytes, messageChargeBytes } from './limits.ts';
import { serveSecretDiscovery } from './secret-discovery.ts';
import { serveWorkloadApi } from './workload-api.ts';

/** Maximum connections. Each process of a workload may have one, and some servers fork a process for each core. */
export const connectionsMax = 128;
/** Maximum size of a request. Envoy's requests list its extensions, in about 60 KiB. */
export const requestBytesMax: number = 256 * 1024;
/** Maximum fields of a request. Decoding the 131,072 empty strings that fit in one would block the event loop. */
export const requestFieldsMax = 256;
/** Charge for a request to Lockstep: at most 16 each second. */
const mintChargeBytes = 64 * 1024;

export interface WorkloadSocketOptions extends IdentitySource {
  /** The workload's directory. Whoever can enter it can use the socket. */
  readonly directory: string;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
}

export interface WorkloadSocket {
  /** Sends the current identity to the open streams. Call it after each change; it sends nothing that is unchanged. */
  readonly notify: () => void;
  /** Closes the socket and its connections. */
  readonly close: () => Promise<void>;
}

/**
 * Serves the SPIFFE Workload API and Envoy's secret discovery service on the file `socket` in a workload's directory.
 */
export async function openWorkloadSocket(options: WorkloadSocketOptions): Promise<WorkloadSocket> {
  const pacer = new InputPacer();
  const feed = new IdentityFeed(options, pacer, options.now);
  const sockets = new Set<Socket>();
  // Many workloads use only their files, so the gRPC server is created at the first connection.
  let serve: ((connection: Duplex) => void) | undefined;
  const accept = async (socket: Socket): Promise<void> => {
    sockets.add(socket.on('error', () => socket.destroy()).once('close', () => sockets.delete(socket)));
    await pacer.waitForTurn(connectionChargeBytes);
    if (socket.destroyed) return;
    serve ??= createGrpcServer(options, feed, pacer);
    serve(pacer.wrap(socket));
  };
  // With `pauseOnConnect`, a connection that its client closes still counts toward the maximum until its turn.
  const listener = createServer(
    { pauseOnConnect: true },
    (socket) => void accept(socket).catch(() => socket.destroy()),
  );
  listener.maxConnections = connectionsMax;
  // A failure to accept, such as EMFILE, affects one client, which reconnects.
  listener.on('error', () => undefined);
  const stopListening = await listenInDirectory(listener, {
    directory: options.directory,
    name: 'socket',
    mode: 0o666,
  });
  return {
    notify: () => feed.notify(),
    close: async () => {
      for (const socket of sockets) socket.destroy();
      await stopListening();
    },
  };
}

/** Returns a function that serves gRPC on a connection. */
function createGrpcServer(source: IdentitySource, feed: IdentityFeed, pacer: InputPacer): (connection: Duplex) => void {
  const server = new Server({
    'grpc.enable_channelz': 0,
    'grpc.max_receive_message_length': requestBytesMax,
  });
  const mint: IdentitySource['mintJwt'] = async (audience) => {
    await pacer.waitForTurn(mintChargeBytes);
    return await source.mintJwt(audience).catch((error: unknown) => {
      // SPIFFE Workload API §6.2.1 has this code for a client that is not authorized.
      throw isRefusedAs(error, 'denied') ? new StatusError(status.PERMISSION_DENIED, getErrorMessage(error)) : error;
    });
  };
  const add: AddMethod = (method, handler) => {
    const requestDeserialize = (bytes: Buffer): unknown => {
      pacer.charge(messageChargeBytes + bytes.length);
      checkFieldCount(bytes);
      return method.requestDeserialize(bytes);
    };
    server.addService({ method: { ...method, requestDeserialize } }, { method: handler });
  };
  serveWorkloadApi(add, feed, new JwtSvidCache(mint, feed.now));
  serveSecretDiscovery(add, feed);
  return createCallAdmission(server, pacer);
}

function checkFieldCount(message: Buffer): void {
  const reader = new WireReader(message);
  for (let count = 0; count < requestFieldsMax && !reader.isAtEnd; count++) reader.skip(reader.varint() % 8);
  if (!reader.isAtEnd) throw new WireError(`the request has more than ${requestFieldsMax} fields`);
}
