import { createServer, type Server as TlsServer, type TLSSocket } from 'node:tls';
import { Metadata, Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { BoundedConnections, networkOf, remoteOf } from '@lockstep/net/bounded-connections';
import { contained } from './contained.ts';
import { containStreams } from './contained-streams.ts';
import {
  connectionStreamsMax,
  frameBytesMax,
  handshakeTimeoutMs,
  keepaliveTimeMs,
  keepaliveTimeoutMs,
  peerConnectionsMax,
  requestBytesMax,
  sessionMemoryMegabytesMax,
  strangerConnectionsMax,
} from './limits.ts';
import { FrameScratch } from './frame-scratch.ts';
import { guardEntrance } from './entrance.ts';
import { Newcomers } from './newcomers.ts';
import type { RefusalLog } from './peer-log.ts';
import { asIs, pullSnapshotMethod, receiveMethod, toBuffer } from './peer-method.ts';
import { presentedPin } from './peer-pin.ts';
import type { PeerTls } from './pinned-credentials.ts';
import type { FrameStream, Outgoing } from './sending-stream.ts';
import { standingMetadata, StandingRefused } from './standing-refusal.ts';

/** A call from a node whose certificate was checked. */
export interface FromNode<Call> {
  readonly node: NodeId;
  readonly call: Call;
}

export interface PeerServerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: PeerTls;
  readonly pins: ReadonlyMap<NodeId, string>;
  readonly refusals: RefusalLog;
  readonly onReceive: (from: FromNode<FrameStream>) => void;
  readonly onPull: (from: FromNode<ServerWritableStream<Buffer, Buffer>>) => void;
}

export interface PeerServer {
  readonly port: number;
  /** Closes all connections from a node. */
  readonly cut: (node: NodeId) => void;
  readonly close: () => Promise<void>;
}

/**
 * Starts the peer listener. It terminates TLS itself, so that clients without a pinned key are refused and logged
 * before any HTTP/2 is parsed.
 */
export async function openPeerServer(options: PeerServerOptions): Promise<PeerServer> {
  const grpc = grpcServer(options);
  containStreams(grpc);
  const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure());
  const strangers = new BoundedConnections<string>(strangerConnectionsMax);
  const members = new BoundedConnections<NodeId>(peerConnectionsMax);
  const tlsServer = createServer({
    cert: options.tls.certPem,
    key: options.tls.keyPem,
    requestCert: true,
    // The issuer is irrelevant: peers are authenticated by key pin below.
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
    ALPNProtocols: ['h2'],
    handshakeTimeout: handshakeTimeoutMs,
  });
  const newcomers = letIn(tlsServer, strangers);
  tlsServer.on('tlsClientError', (error, socket) => {
    options.refusals.refused({ remote: remoteOf(socket), reason: `TLS: ${tlsReason(error)}` });
  });
  const identified = (socket: TLSSocket): void => {
    socket.on('error', () => undefined);
    const node = nodeOf(socket, options.pins);
    if (typeof node === 'string') {
      options.refusals.refused({ remote: remoteOf(socket), reason: node });
      socket.destroy();
      return;
    }
    // The pin replaces CA validation. gRPC exposes a call's certificate only if `authorized` is set.
    socket.authorized = true;
    newcomers.welcome(networkOf(socket));
    strangers.remove(remoteOf(socket));
    members.add(socket, node);
    injector.injectConnection(socket);
  };
  tlsServer.on(
    'secureConnection',
    contained(identified, (fault, socket) => {
      options.refusals.refused({ remote: remoteOf(socket), reason: `the certificate can't be read: ${String(fault)}` });
      socket.destroy();
    }),
  );
  await listening(tlsServer, options.listen);
  const address = tlsServer.address();
  const port = typeof address === 'object' && address !== null ? address.port : options.listen.port;
  return {
    port,
    cut: (node) => members.closeGroup(node),
    close: () =>
      new Promise((resolve) => {
        tlsServer.close(() => resolve());
        grpc.forceShutdown();
        members.closeAll();
        strangers.closeAll();
      }),
  };
}

/** Rate-limits new connections and tracks them as unauthenticated until they present a pinned key. */
function letIn(server: TlsServer, strangers: BoundedConnections<string>): Newcomers {
  const newcomers = new Newcomers();
  guardEntrance(server, (socket) => {
    const network = networkOf(socket);
    if (!newcomers.mayEnter(network)) return false;
    strangers.add(socket, network);
    return true;
  });
  return newcomers;
}

function grpcServer(options: PeerServerOptions): Server {
  const server = new Server({
    'grpc.max_receive_message_length': requestBytesMax,
    'grpc.max_send_message_length': frameBytesMax,
    'grpc.max_concurrent_streams': connectionStreamsMax,
    'grpc-node.max_session_memory': sessionMemoryMegabytesMax,
    'grpc.keepalive_time_ms': keepaliveTimeMs,
    'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
    'grpc.enable_channelz': 0,
  });
  const scratch = new FrameScratch();
  const method = {
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
  server.addService(
    {
      receive: {
        path: receiveMethod,
        requestStream: true,
        responseStream: true,
        ...method,
        responseSerialize: (outgoing: Outgoing) =>
          outgoing instanceof Uint8Array ? toBuffer(outgoing) : scratch.encode(outgoing),
      },
      pullSnapshot: { path: pullSnapshotMethod, requestStream: false, responseStream: true, ...method },
    },
    {
      receive: contained((call: FrameStream) => forNode(call, options, options.onReceive), refuseFault),
      pullSnapshot: contained(
        (call: ServerWritableStream<Buffer, Buffer>) => forNode(call, options, options.onPull),
        refuseFault,
      ),
    },
  );
  return server;
}

type AnyCall = FrameStream | ServerWritableStream<Buffer, Buffer>;

/** Authenticates each call, because the pins may have changed since the connection was opened. */
function forNode<Call extends AnyCall>(
  call: Call,
  options: PeerServerOptions,
  handle: (from: FromNode<Call>) => void,
): void {
  const certificate = call.getAuthContext().sslPeerCertificate;
  const node = certificate === undefined ? undefined : pinned(certificate.raw, options.pins);
  if (node === undefined)
    refuseCall(call, new LockstepError('denied', 'the certificate holds the key of no known node'));
  else handle({ node, call });
}

const grpcCodes = new Map([
  ['denied', status.PERMISSION_DENIED],
  ['invalid-input', status.INVALID_ARGUMENT],
  ['failed-precondition', status.FAILED_PRECONDITION],
  ['not-found', status.NOT_FOUND],
  ['unavailable', status.UNAVAILABLE],
]);

const refuseFault = (fault: unknown, call: AnyCall): void => refuseCall(call, fault);

/** Ends a call with the error's gRPC status and message. A fencing refusal is attached as metadata. */
export function refuseCall(call: AnyCall, error: unknown, proof?: Uint8Array): void {
  const code = error instanceof LockstepError ? (grpcCodes.get(error.code) ?? status.INTERNAL) : status.INTERNAL;
  const metadata = error instanceof StandingRefused ? standingMetadata(error.refusal, proof) : new Metadata();
  call.emit('error', { code, details: error instanceof LockstepError ? error.message : 'internal error', metadata });
}

/** Returns the peer's node id, or an error message if its key is not pinned. */
function nodeOf(socket: TLSSocket, pins: ReadonlyMap<NodeId, string>): NodeId | string {
  const { raw } = socket.getPeerCertificate();
  if (raw === undefined) return 'no certificate was presented';
  return pinned(raw, pins) ?? 'the certificate holds the key of no known node';
}

function pinned(certificate: Uint8Array, pins: ReadonlyMap<NodeId, string>): NodeId | undefined {
  const pin = presentedPin(certificate);
  for (const [node, known] of pins) if (known === pin) return node;
  return undefined;
}

/** Returns OpenSSL's reason without the source location that Node.js adds. */
function tlsReason(error: Error): string {
  return 'reason' in error && typeof error.reason === 'string' ? error.reason : error.message;
}

function listening(server: TlsServer, at: { readonly host: string; readonly port: number }): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (cause) => {
      reject(
        new LockstepError('failed-precondition', `peer port ${at.host}:${at.port} can't be opened: ${cause.message}`, {
          cause,
        }),
      );
    });
    server.listen(at.port, at.host, resolve);
  });
}
