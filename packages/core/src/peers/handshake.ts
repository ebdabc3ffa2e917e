import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { decodeHello, encodeHello, type PeerHello } from './hello.ts';
import type { PeerAddress } from './peers.ts';
import { RejectedByPeerError } from './fencing-refusal.ts';

/** Oldest supported peer protocol version. */
const peerProtocolVersionMin = 4;
const peerProtocolVersionMax = 4;

/** Identity that this node presents to its peers. */
export interface PeerIdentity {
  readonly node: NodeId;
  readonly clusterId: string;
  /** Random number that identifies the data directory. */
  readonly incarnation: number;
}

export function buildHelloFrame(self: PeerIdentity): Uint8Array {
  const { node, clusterId, incarnation } = self;
  return encodeHello({
    node,
    clusterId,
    incarnation,
    versionMin: peerProtocolVersionMin,
    versionMax: peerProtocolVersionMax,
  });
}

/**
 * Validates a peer's handshake message against its certificate and its expected incarnation. The latter comes from the
 * membership, or else from the peer's first handshake with this process.
 */
export class PeerHandshakeValidator {
  readonly #self: PeerIdentity;
  readonly #incarnations = new Map<NodeId, number>();

  constructor(self: PeerIdentity) {
    this.#self = self;
  }

  /**
   * Validates the handshake message of `node`, as identified by its certificate, and returns its incarnation.
   *
   * @throws {LockstepError} `denied` for an identity mismatch, or `failed-precondition` for an incompatible protocol
   * version.
   */
  check(frame: Uint8Array, { node, incarnation }: Pick<PeerAddress, 'node' | 'incarnation'>): number {
    const hello = decodeHello(frame);
    if (hello.clusterId !== this.#self.clusterId) {
      throw new LockstepError(
        'denied',
        `node ${node} belongs to cluster "${hello.clusterId}", not to "${this.#self.clusterId}"`,
      );
    }
    if (hello.node !== node) {
      throw new LockstepError('denied', `the certificate is node ${node}'s, but the hello says node ${hello.node}`);
    }
    if (hello.versionMin > peerProtocolVersionMax || hello.versionMax < peerProtocolVersionMin) {
      throw new LockstepError(
        'failed-precondition',
        `node ${node} supports peer protocol ${hello.versionMin} to ${hello.versionMax}, this node ${peerProtocolVersionMin} to ${peerProtocolVersionMax}: ${describeVersionMismatch(hello)}`,
      );
    }
    const known = incarnation ?? this.#incarnations.get(node);
    if (known !== undefined && known !== hello.incarnation) {
      throw new RejectedByPeerError(
        { kind: 'other-disk', incarnation: hello.incarnation },
        `node ${node} came back with another disk: it must join under a new id`,
      );
    }
    this.#incarnations.set(node, hello.incarnation);
    return hello.incarnation;
  }
}

function describeVersionMismatch({ versionMax }: PeerHello): string {
  const old = versionMax < peerProtocolVersionMin ? 'that node' : 'this node';
  return `${old} runs a build of Lockstep that is too old and must be upgraded`;
}
