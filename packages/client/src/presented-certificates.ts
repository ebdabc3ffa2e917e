import { once } from 'node:events';
import { request } from 'node:https';
import type { TLSSocket } from 'node:tls';
import type { Address } from './addresses.ts';
import { openHttpNodeConnectionPool, type TlsSettings } from './http-exchange.ts';
import { tunnelTimeoutMs } from './limits.ts';

/** Maximum certificates that are read from a server's unverified chain. */
const presentedCertificatesMax = 10;

/**
 * Returns a server's certificate chain in DER, leaf first. Node.js appends the root if it trusts that by default.
 * The chain is not verified, and nothing is sent after the TLS handshake.
 *
 * @throws If the handshake fails or times out.
 */
export async function fetchPresentedCertificates(
  address: Address,
  tls: Pick<TlsSettings, 'serverName' | 'selectProxy'>,
): Promise<readonly Buffer[]> {
  const { agent } = openHttpNodeConnectionPool(address, { ...tls, ca: undefined, skipVerify: true });
  const signal = AbortSignal.timeout(tunnelTimeoutMs);
  // The request is never ended, so it only opens the connection. The waits below report its errors.
  const outgoing = request({ host: address.host, port: address.port, agent }).on('error', () => undefined);
  try {
    const [socket]: TLSSocket[] = await once(outgoing, 'socket', { signal });
    if (socket?.connecting === true) await once(socket, 'secureConnect', { signal });
    const chain: Buffer[] = [];
    // A root is its own issuer.
    for (let next = socket?.getPeerCertificate(true); next?.raw !== undefined; next = next.issuerCertificate)
      if (chain.push(next.raw) === presentedCertificatesMax || next === next.issuerCertificate) break;
    return chain;
  } finally {
    outgoing.destroy();
    agent.destroy();
  }
}
