import type { Socket } from 'node:net';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { clientIntermediateCertificatesMax } from '../limits.ts';

/** Client certificate chains, cached by socket. Reading a long chain is as slow as the TLS handshake. */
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
  // Do not use `getPeerX509Certificate`. In Node 24, it removes the CA certificates from the connection and leaks them.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // Stop at a self-signed certificate, which Node reports as its own issuer.
  while (next?.raw !== undefined && next.raw !== chain.at(-1) && chain.length <= clientIntermediateCertificatesMax) {
    chain.push(next.raw);
    next = next.issuerCertificate;
  }
  return chain;
}
