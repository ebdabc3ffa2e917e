import { Metadata } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { RejectionByPeer } from './peers.ts';

/**
 * Thrown when a connecting node was removed from the cluster or its disk was replaced. `refusal` holds the reason to
 * send to that node.
 */
export class RejectedByPeerError extends LockstepError {
  readonly refusal: RejectionByPeer;

  constructor(refusal: RejectionByPeer, message: string) {
    super('denied', message);
    this.refusal = refusal;
  }
}

const kindKey = 'lockstep-standing';
const epochKey = 'lockstep-epoch';
const indexKey = 'lockstep-membership-index';
const incarnationKey = 'lockstep-incarnation';
const proofKey = 'lockstep-proof-bin';

export function peerRejectionToGrpcMetadata(refusal: RejectionByPeer, proof: Uint8Array | undefined): Metadata {
  const metadata = new Metadata();
  metadata.set(kindKey, refusal.kind);
  if (refusal.kind === 'removed') {
    metadata.set(epochKey, String(refusal.epoch));
    metadata.set(indexKey, String(refusal.index));
  } else metadata.set(incarnationKey, String(refusal.incarnation));
  if (proof !== undefined) metadata.set(proofKey, Buffer.from(proof));
  return metadata;
}

/**
 * Reads from gRPC metadata that the peer refused this node because it was removed or its disk was replaced. Returns
 * undefined if the call ended for another reason.
 */
export function parseRejectionByPeer(metadata: Metadata | undefined): RejectionByPeer | undefined {
  const [kind] = metadata?.get(kindKey) ?? [];
  if (kind === 'other-disk') return { kind, incarnation: readNumber(metadata, incarnationKey) ?? 0 };
  const epoch = readNumber(metadata, epochKey);
  const index = readNumber(metadata, indexKey);
  return kind === 'removed' && epoch !== undefined && index !== undefined ? { kind, epoch, index } : undefined;
}

/** Returns the MAC that authenticates a peer's connection refusal. Sealed nodes send none. */
export function readMacFromGrpcMetadata(metadata: Metadata | undefined): Uint8Array | undefined {
  const [proof] = metadata?.get(proofKey) ?? [];
  return typeof proof === 'string' ? undefined : proof;
}

function readNumber(metadata: Metadata | undefined, key: string): number | undefined {
  const [text] = metadata?.get(key) ?? [];
  return typeof text === 'string' && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
