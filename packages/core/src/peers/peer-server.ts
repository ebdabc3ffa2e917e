import { createServer, type Server as TlsServer, type TLSSocket } from 'node:tls';
import { Metadata, Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { BoundedConnectionSet, getNetworkPrefix, formatRemoteAddress } from '@lockstep/net/bounded-connections';
import { withErrorHandler } from './with-error-handler.ts';
import { catchGrpcStreamErrors } from './catch-stream-errors.ts';
import { frameBytesMax, handshakeTimeoutMs, peerRequestBytesMax, http2SessionMemoryMegabytesMax } from './limits.ts';
import { epochProofProtocol, sendEpochProof } from './epoch-proof.ts';
import type { EpochProof } from './peers.ts';
import { FrameEncoder } from './frame-encoder.ts';
import { filterConnections } from './filter-connections.ts';
import { HandshakeLimiter } from './handshake-limiter.ts';
import type { RefusedConnectionLogger } from './peer-log.ts';
import { passThroughBuffer, pullSnapshotMethodPath, receiveMethodPath, toBuffer } from './peer-method.ts';
import { getPresentedKeyPin } from './peer-pin.ts';
import type { PeerTls } from './pinned-credentials.ts';
import type { FrameStream, OutgoingFrame } from './sending-stream.ts';
import { peerRejectionToGrpcMetadata, RejectedByPeerError } from './fencing-refusal.ts';

/** Maximum streams per connection. Covers the message stream, snapshot transfers and streams that are still closing. */
export const streamsPerConnectionMax = 8;
/** Maximum authenticated connections on the peer port. Each peer needs two. */
const peerConnectionsMax = 256;
/** Maximum unauthenticated connections on the peer port. A member uses one only during its handshake. */
export const unauthenticatedPeerConnectionsMax = 128;

/** A call from a node whose certificate was checked. */
export interface AuthenticatedPeerCall<Call> {
  readonly node: NodeId;
  readonly call: Call;
}

export interface PeerServerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: PeerTls;
  readonly keepaliveMs: number;
  readonly pins: ReadonlyMap<NodeId, string>;
  readonly refusals: RefusedConnectionLogger;
  readonly getEpochProof: () => EpochProof | undefined;
  readonly onReceive: (from: AuthenticatedPeerCall<FrameStream>) => void;
  readonly onPull: (from: AuthenticatedPeerCall<ServerWritableStream<Buffer, Buffer>>) => void;
}

export interface PeerServer {
  readonly port: number;
  /** Closes all connections from a node. */
  readonly disconnect: (node: NodeId) => void;
  readonly close: () => Promise<void>;
}

/**
 * Starts the peer listener. It handles TLS itself instead of leaving that to gRPC, so that a client with an unknown key
 * is refused and logged before any HTTP/2 is parsed.
 */
export async function openPeerServer(options: PeerServerOptions): Promise<PeerServer> {
  const grpc = createGrpcServer(options);
  catchGrpcStreamErrors(grpc);
  const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure());
  const unauthenticated = new BoundedConnectionSet<string>(unauthenticatedPeerConnectionsMax);
  const members = new BoundedConnectionSet<NodeId>(peerConnectionsMax);
  const tlsServer = createServer({
    cert: options.tls.certPem,
    key: options.tls.keyPem,
    requestCert: true,
    // Skip CA validation. Peers are authenticated below by the hash of their public key.
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
    ALPNProtocols: ['h2', epochProofProtocol],
    handshakeTimeout: handshakeTimeoutMs,
  });
  const limiter = limitHandshakes(tlsServer, unauthenticated);
  tlsServer.on('tlsClientError', (error, socket) => {
    options.refusals.refused({ remote: formatRemoteAddress(socket), reason: `TLS: ${getTlsErrorReason(error)}` });
  });
  const onSecureConnection = (socket: TLSSocket): void => {
    socket.on('error', () => undefined);
    if (socket.alpnProtocol === epochProofProtocol) return sendEpochProof(socket, options.getEpochProof());
    const node = identifyPeer(socket, options.pins);
    if (typeof node === 'string') {
      options.refusals.refused({ remote: formatRemoteAddress(socket), reason: node });
      socket.destroy();
      return;
    }
    // Mark the socket as authorized, because its key was checked above. Otherwise grpc-js would hide the certificate.
    socket.authorized = true;
    limiter.exempt(getNetworkPrefix(socket));
    unauthenticated.remove(formatRemoteAddress(socket));
    members.add(socket, node);
    injector.injectConnection(socket);
  };
  tlsServer.on(
    'secureConnection',
    withErrorHandler(onSecureConnection, (fault, socket) => {
      options.refusals.refused({
        remote: formatRemoteAddress(socket),
        reason: `the certificate can't be read: ${String(fault)}`,
      });
      socket.destroy();
    }),
  );
  await listen(tlsServer, options.listen);
  const address = tlsServer.address();
  const port = typeof address === 'object' && address !== null ? address.port : options.listen.port;
  return {
    port,
    disconnect: (node) => members.closeGroup(node),
    close: () =>
      new Promise((resolve) => {
        tlsServer.close(() => resolve());
        grpc.forceShutdown();
        members.closeAll();
        unauthenticated.closeAll();
      }),
  };
}

/** Rate-limits new connections and tracks them as unauthenticated until they present a pinned key. */
function limitHandshakes(server: TlsServer, unauthenticated: BoundedConnectionSet<string>): HandshakeLimiter {
  const limiter = new HandshakeLimiter();
  filterConnections(server, (socket) => {
    const network = getNetworkPrefix(socket);
    if (!limiter.tryAdmit(network)) return false;
    unauthenticated.add(socket, network);
    return true;
  });
  return limiter;
}

function createGrpcServer(options: PeerServerOptions): Server {
  const server = new Server({
    'grpc.max_receive_message_length': peerRequestBytesMax,
    'grpc.max_send_message_length': frameBytesMax,
    'grpc.max_concurrent_streams': streamsPerConnectionMax,
    'grpc-node.max_session_memory': http2SessionMemoryMegabytesMax,
    'grpc.keepalive_time_ms': options.keepaliveMs,
    'grpc.keepalive_timeout_ms': options.keepaliveMs,
    'grpc.enable_channelz': 0,
  });
  const encoder = new FrameEncoder();
  const method = {
    requestSerialize: passThroughBuffer,
    requestDeserialize: passThroughBuffer,
    responseSerialize: passThroughBuffer,
    responseDeserialize: passThroughBuffer,
  };
  server.addService(
    {
      receive: {
        path: receiveMethodPath,
        requestStream: true,
        responseStream: true,
        ...method,
        responseSerialize: (outgoing: OutgoingFrame) =>
          outgoing instanceof Uint8Array ? toBuffer(outgoing) : encoder.encode(outgoing),
      },
      pullSnapshot: { path: pullSnapshotMethodPath, requestStream: false, responseStream: true, ...method },
    },
    {
      receive: withErrorHandler((call: FrameStream) => authenticateCall(call, options, options.onReceive), refuseFault),
      pullSnapshot: withErrorHandler(
        (call: ServerWritableStream<Buffer, Buffer>) => authenticateCall(call, options, options.onPull),
        refuseFault,
      ),
    },
  );
  return server;
}

type AnyCall = FrameStream | ServerWritableStream<Buffer, Buffer>;

/** Authenticates each call, because the members' keys may have changed since the connection was opened. */
function authenticateCall<Call extends AnyCall>(
  call: Call,
  options: PeerServerOptions,
  handle: (from: AuthenticatedPeerCall<Call>) => void,
): void {
  const certificate = call.getAuthContext().sslPeerCertificate;
  const node = certificate === undefined ? undefined : findNodeByPin(certificate.raw, options.pins);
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

/**
 * Ends a call with the error's gRPC status and message. If the caller was removed or its disk was replaced, the details
 * are attached as metadata.
 */
export function refuseCall(call: AnyCall, error: unknown, proof?: Uint8Array): void {
  const code = error instanceof LockstepError ? (grpcCodes.get(error.code) ?? status.INTERNAL) : status.INTERNAL;
  const metadata =
    error instanceof RejectedByPeerError ? peerRejectionToGrpcMetadata(error.refusal, proof) : new Metadata();
  call.emit('error', { code, details: error instanceof LockstepError ? error.message : 'internal error', metadata });
}

/** Returns the peer's node id, or an error message if its TLS key belongs to no known node. */
function identifyPeer(socket: TLSSocket, pins: ReadonlyMap<NodeId, string>): NodeId | string {
  const { raw } = socket.getPeerCertificate();
  if (raw === undefined) return 'no certificate was presented';
  return findNodeByPin(raw, pins) ?? 'the certificate holds the key of no known node';
}

function findNodeByPin(certificate: Uint8Array, pins: ReadonlyMap<NodeId, string>): NodeId | undefined {
  const pin = getPresentedKeyPin(certificate);
  for (const [node, known] of pins) if (known === pin) return node;
  return undefined;
}

/** Returns OpenSSL's reason without the source location that Node.js adds. */
function getTlsErrorReason(error: Error): string {
  return 'reason' in error && typeof error.reason === 'string' ? error.reason : error.message;
}

function listen(server: TlsServer, at: { readonly host: string; readonly port: number }): Promise<void> {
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
