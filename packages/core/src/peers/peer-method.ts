/** gRPC path of the peer service (protos/lockstep/peer/v1/peer.proto). It carries raw frames, not protobuf. */
const service = '/lockstep.peer.v1.Peer';

/**
 * Path of the bidirectional RPC in which the caller identifies itself and then receives the messages addressed to it.
 */
export const receiveMethodPath: string = `${service}/Receive`;

/** Server-streaming RPC that returns snapshot chunks. */
export const pullSnapshotMethodPath: string = `${service}/PullSnapshot`;

export function passThroughBuffer(frame: Buffer): Buffer {
  return frame;
}

/** Wraps bytes in a Buffer for gRPC, without copying. */
export function toBuffer(frame: Uint8Array): Buffer {
  return Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength);
}
