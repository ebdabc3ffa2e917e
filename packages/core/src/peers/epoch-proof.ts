// Transfers an epoch proof between nodes that do not know each other's TLS keys. The client selects the protocol with
// ALPN and sends nothing. The server sends its proof, if it has one, and closes the connection.
import { connect } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { handshakeTimeoutMs } from './limits.ts';
import type { EpochProof } from './peers.ts';
import { peerServerName } from './pinned-credentials.ts';

/** Maximum size of an epoch proof on the wire: an epoch and an HMAC-SHA256, as text. */
const epochProofBytesMax = 128;

export const epochProofProtocol = 'lockstep-epoch/1';

/**
 * Requests the epoch proof of whichever node listens at a peer address.
 * The server is not authenticated, so the caller must verify the proof. Resolves to undefined on any failure.
 */
export function fetchEpochProof(address: string, signal: AbortSignal): Promise<EpochProof | undefined> {
  const url = URL.parse(`tls://${address}`);
  if (url === null) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    let text = '';
    const socket = connectTls({
      socket: connect({ host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) }),
      servername: peerServerName,
      ALPNProtocols: [epochProofProtocol],
      minVersion: 'TLSv1.3',
      rejectUnauthorized: false,
    });
    const finish = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', finish);
      socket.destroy();
      const [, epoch, mac] = /^(\d{1,15}) ([0-9a-f]{1,64})\n$/.exec(text) ?? [];
      resolve(mac === undefined ? undefined : { epoch: Number(epoch), mac });
    };
    const timer = setTimeout(finish, handshakeTimeoutMs);
    signal.addEventListener('abort', finish);
    socket.on('error', finish).on('end', finish);
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (text.length > epochProofBytesMax) finish();
    });
  });
}

export function sendEpochProof(socket: TLSSocket, proof: EpochProof | undefined): void {
  socket.end(proof === undefined ? '' : `${proof.epoch} ${proof.mac}\n`, () => socket.destroy());
}
