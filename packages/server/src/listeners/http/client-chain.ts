import type { Socket } from 'node:net';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { clientIntermediateCertificatesMax } from '../limits.ts';

/**
 * Cached chains by socket. Reading a long chain costs as much as the handshake, and a connection's chain never changes.
 */
const chains = new WeakMap<Socket, readonly Uint8Array[]>();

/**
 * Returns the client's unverified DER certificate chain, leaf first. Empty without a certificate or after a disconnect.
 */
export function getClientCertificateChain(socket: Socket): readonly Uint8Array[] {
  if (!(socket instanceof TLSSocket) || socket.destroyed) return [];
  const chain = chains.get(socket) ?? readChain(socket);
  chains.set(socket, chain);
  return chain;
}

function readChain(socket: TLSSocket): readonly Uint8Array[] {
  const chain: Uint8Array[] = [];
  // Not `getPeerX509Certificate`: in Node 24 it removes the issuers from the connection and never frees them.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // A self-signed certificate is its own issuer.
  while (next?.raw !== undefined && next.raw !== chain.at(-1) && chain.length <= clientIntermediateCertificatesMax) {
    chain.push(next.raw);
    next = next.issuerCertificate;
  }
  return chain;
}
