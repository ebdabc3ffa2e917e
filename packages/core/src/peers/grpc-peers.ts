import { randomInt } from 'node:crypto';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { defaultRaftTimings } from '../clocks/timings.ts';
import { PeerHandshakeValidator, buildHelloFrame, type PeerIdentity } from './handshake.ts';
import { handshakeTimeoutMs } from './limits.ts';
import { createPeerDialer, type PeerDialer } from './peer-dialer.ts';
import { type PeerLog, RefusedConnectionLogger } from './peer-log.ts';
import { type AuthenticatedPeerCall, openPeerServer, type PeerServer, refuseCall } from './peer-server.ts';
import type { RemovedNodes, PeerAddress, PeerEvents, PeerMessage, PeerTransport } from './peers.ts';
import type { PeerTls } from './pinned-credentials.ts';
import { ReceivingStream } from './receiving-stream.ts';
import { type FrameStream, SendingStream } from './sending-stream.ts';
import { pullSnapshotFromPeer, serveSnapshot } from './snapshot-call.ts';
import type { SnapshotPullHandlers, SnapshotDownloader, SnapshotSource } from './snapshot-transfer.ts';
import { RejectedByPeerError } from './fencing-refusal.ts';

/** Delay before a removed node's connections are closed, so that its final response is delivered. */
const removedPeerDisconnectDelayMs = 1000;

export interface GrpcPeersOptions {
  readonly self: PeerIdentity;
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: PeerTls;
  readonly events: PeerEvents;
  readonly snapshot: SnapshotSource;
  readonly log: PeerLog;
  /** Keepalive ping interval and timeout; see `RaftTimings.keepaliveMs`. */
  readonly keepaliveMs?: number;
  /** Returns a random integer in [0, below), for reconnect jitter. */
  readonly random?: (below: number) => number;
  /** Returns monotonic time in milliseconds. */
  readonly now?: () => number;
}

export interface GrpcPeers {
  readonly peers: PeerTransport;
  /** The bound port, which the system chooses if port 0 was requested. */
  readonly port: number;
  readonly pullSnapshot: SnapshotDownloader;
}

/**
 * Opens the peer transport: gRPC over mutual TLS 1.3, with one long-lived stream per direction. The receiving node
 * opens each stream, because only a gRPC client can set its HTTP/2 window.
 *
 * A peer must present its pinned TLS key (see `setPeers`), belong to the same cluster and support a common protocol
 * version. Other connections are refused and logged.
 *
 * @throws {LockstepError} `failed-precondition` if the port cannot be opened.
 */
export async function openGrpcPeers(options: GrpcPeersOptions): Promise<GrpcPeers> {
  const connections = new PeerConnections(options);
  const { listen, tls, keepaliveMs = defaultRaftTimings.keepaliveMs } = options;
  const server = await openPeerServer({
    listen,
    tls,
    keepaliveMs,
    pins: connections.pins,
    refusals: connections.refusals,
    getEpochProof: () => options.events.getEpochProof?.(),
    onReceive: (from) => connections.acceptStream(from),
    onPull: ({ node, call }) => {
      try {
        connections.requireMember(node);
        serveSnapshot(call, options.snapshot);
      } catch (error) {
        connections.refuse({ node, call }, error);
      }
    },
  });
  connections.server = server;
  return {
    peers: {
      send: (to, messages) => connections.send(to, messages),
      setPeers: (peers, removedNodes) => connections.setPeers(peers, removedNodes),
      close: () => connections.close(),
    },
    port: server.port,
    pullSnapshot: (from, id, offset, handlers) => connections.pull(from, { id, offset, handlers }),
  };
}

/** All streams of one node, in both directions. */
class PeerConnections {
  readonly refusals: RefusedConnectionLogger;
  server: PeerServer | undefined;
  /** Pinned TLS public key hashes of current and removed members. Checked on every connection and call. */
  readonly pins: Map<NodeId, string> = new Map();
  readonly #options: GrpcPeersOptions;
  readonly #handshake: PeerHandshakeValidator;
  readonly #dialer: PeerDialer;
  readonly #members = new Map<NodeId, PeerAddress>();
  readonly #sending = new Map<NodeId, SendingStream>();
  readonly #receiving = new Map<NodeId, ReceivingStream>();
  readonly #unreachable = new Set<NodeId>();
  #removedNodes: RemovedNodes = { epoch: 0, index: 0, removed: [] };
  #isClosed = false;

  constructor(options: GrpcPeersOptions) {
    this.#options = options;
    this.#handshake = new PeerHandshakeValidator(options.self);
    this.#dialer = createPeerDialer(options.tls, this.pins, options.keepaliveMs);
    this.refusals = new RefusedConnectionLogger(options.log, options.now ?? (() => performance.now()));
  }

  send(to: NodeId, messages: readonly PeerMessage[]): void {
    const stream = this.#sending.get(to);
    if (stream !== undefined) stream.send(messages);
    else if (messages.some(expectsResponse)) this.#reportUnreachable(to);
  }

  setPeers(peers: readonly PeerAddress[], removedNodes: RemovedNodes = this.#removedNodes): void {
    if (this.#isClosed) return;
    const { self } = this.#options;
    const wanted = new Map(peers.filter((peer) => peer.node !== self.node).map((peer) => [peer.node, peer]));
    this.#removedNodes = removedNodes;
    for (const node of this.#members.keys())
      if (!wanted.has(node)) this.#removePeer(node, 'the node is no longer a member');
    this.#setPins([...removedNodes.removed, ...wanted.values()]);
    for (const peer of wanted.values()) {
      const before = this.#members.get(peer.node);
      this.#members.set(peer.node, peer);
      if (before !== undefined && isSameEndpoint(before, peer)) continue;
      this.#receiving.get(peer.node)?.stop();
      this.#receiving.set(peer.node, this.#receive(peer));
    }
  }

  requireMember(node: NodeId): PeerAddress {
    const peer = this.#members.get(node);
    if (peer !== undefined) return peer;
    if (!this.#removedNodes.removed.some((removed) => removed.node === node))
      throw new LockstepError('denied', `node ${node} is not a member of this cluster`);
    const { epoch, index } = this.#removedNodes;
    throw new RejectedByPeerError(
      { kind: 'removed', epoch, index },
      `node ${node} was removed from this cluster: it must join under a new id`,
    );
  }

  /** Updates the pinned TLS key hashes, and disconnects nodes whose key changed. */
  #setPins(known: readonly { readonly node: NodeId; readonly pin?: string }[]): void {
    const wanted = new Map(known.map(({ node, pin }) => [node, pin ?? '']));
    for (const [node, pin] of this.pins) {
      if (wanted.get(node) === pin) continue;
      this.pins.delete(node);
      this.server?.disconnect(node);
    }
    for (const [node, pin] of wanted) if (pin !== '') this.pins.set(node, pin);
  }

  /** Accepts a peer's stream, and starts sending once the peer's handshake message is verified. */
  acceptStream(from: AuthenticatedPeerCall<FrameStream>): void {
    const { node, call } = from;
    const timer = setTimeout(
      () => this.refuse(from, new LockstepError('unavailable', `timed out waiting for a hello from node ${node}`)),
      handshakeTimeoutMs,
    );
    let stream: SendingStream | undefined;
    call.on('data', (frame: Buffer) => {
      clearTimeout(timer);
      try {
        if (stream !== undefined) throw new LockstepError('invalid-input', `node ${node} sent a frame after its hello`);
        this.verifyHello(frame, this.requireMember(node));
      } catch (error) {
        stream?.close('the peer sent a frame after its hello');
        this.refuse(from, error);
        return;
      }
      stream = this.#startSending(from);
      this.#receiving.get(node)?.skipBackoff();
    });
    call.on('end', () => stream?.close('the peer ended the stream'));
    call.on('cancelled', () => {
      clearTimeout(timer);
      stream?.close('the peer cancelled the stream');
    });
  }

  /** Verifies a peer's handshake message and passes its incarnation to the event handler. */
  verifyHello(frame: Uint8Array, peer: PeerAddress): void {
    this.#options.events.onIncarnation?.(peer.node, this.#handshake.check(frame, peer));
  }

  refuse(from: AuthenticatedPeerCall<Parameters<typeof refuseCall>[0]>, error: unknown): void {
    const { node, call } = from;
    this.refusals.refused({
      node,
      remote: call.getPeer(),
      reason: getErrorMessage(error),
    });
    const { proveRefusal } = this.#options.events;
    refuseCall(call, error, error instanceof RejectedByPeerError ? proveRefusal?.(node, error.refusal) : undefined);
  }

  pull(
    from: NodeId,
    request: { id: string; offset: number; handlers: SnapshotPullHandlers },
  ): { readonly cancel: () => void } {
    const peer = this.#members.get(from);
    if (peer !== undefined) return pullSnapshotFromPeer(this.#dialer, peer, request);
    const timer = setImmediate(() =>
      request.handlers.onEnd(new LockstepError('unavailable', `node ${from} is not a member`)),
    );
    return { cancel: () => clearImmediate(timer) };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const node of this.#members.keys()) this.#removePeer(node, 'this node is shutting down');
    await this.server?.close();
  }

  #receive(peer: PeerAddress): ReceivingStream {
    const { self, events, log, random = (below: number) => randomInt(below) } = this.#options;
    const verifyHello = (frame: Uint8Array): void => this.verifyHello(frame, this.#members.get(peer.node) ?? peer);
    return new ReceivingStream({ self, peer, dialer: this.#dialer, verifyHello, events, log, random });
  }

  #startSending(from: AuthenticatedPeerCall<FrameStream>): SendingStream {
    const { self, log, events } = this.#options;
    const { node, call } = from;
    this.#sending.get(node)?.close('the peer opened another stream');
    const onClose = (stream: SendingStream): void => {
      if (this.#sending.get(node) === stream) this.#sending.delete(node);
      events.onDisconnected(node);
    };
    const stream = new SendingStream({ node, call, log, onClose });
    this.#sending.set(node, stream);
    stream.sendHello(buildHelloFrame(self));
    stream.send(events.greeting?.(node) ?? []);
    return stream;
  }

  #removePeer(node: NodeId, reason: string): void {
    this.#members.delete(node);
    this.#receiving.get(node)?.stop();
    this.#receiving.delete(node);
    this.#sending.get(node)?.close(reason);
    setTimeout(() => {
      if (!this.#members.has(node)) this.server?.disconnect(node);
    }, removedPeerDisconnectDelayMs).unref();
  }

  /**
   * Emits `onDisconnected` when a request cannot be sent to `node`. The caller then learns of the failure without
   * waiting for a timeout.
   */
  #reportUnreachable(node: NodeId): void {
    if (this.#unreachable.has(node) || this.#isClosed) return;
    this.#unreachable.add(node);
    setImmediate(() => {
      this.#unreachable.delete(node);
      if (!this.#isClosed) this.#options.events.onDisconnected(node);
    });
  }
}

function isSameEndpoint(a: PeerAddress, b: PeerAddress): boolean {
  return a.address === b.address && a.pin === b.pin;
}

function expectsResponse(message: PeerMessage): boolean {
  return (
    (message.kind === 'sealed' && (message.about === 'propose' || message.about === 'leader-request')) ||
    message.kind === 'read-index' ||
    message.kind === 'leader-request'
  );
}
