/** gRPC path of the peer service. It carries raw frames (peer-codec.ts, snapshot-transfer.ts). */
const service = '/lockstep.peer.v1.Peer';

/** Bidirectional RPC: the caller sends a hello, then receives the messages addressed to it. */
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
