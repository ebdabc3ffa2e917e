import { isIP, type Socket } from 'node:net';
import type { ResponseBudget } from '@lockstep/contract/outbound-network';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { upgradeToTls } from '@lockstep/net/upgrade-to-tls';
import type { TlsMode } from './tls-mode.ts';

export interface TlsNegotiation {
  readonly tls: TlsMode;
  /** Name that the server's certificate must match. */
  readonly serverName: string;
  readonly budget?: ResponseBudget | undefined;
}

/**
 * Starts TLS on a new connection to PostgreSQL, as far as the mode and the server allow (PostgreSQL manual, "SSL
 * Session Encryption"). Destroys the socket if that fails.
 *
 * @returns The socket on which to send the startup message.
 */
export async function negotiateTls(
  socket: Socket,
  { tls, serverName, budget }: TlsNegotiation,
  signal: AbortSignal,
): Promise<Socket> {
  if (tls.kind === 'off') return socket;
  try {
    if (tls.kind !== 'direct' && !(await requestTls(socket, signal))) {
      if (tls.kind === 'preferred') return socket;
      throw new Error('the server does not support TLS, which sslmode requires');
    }
    return await upgradeToTls(
      socket,
      { host: serverName, ...(isIP(serverName) === 0 ? { servername: serverName } : {}), ...tls.options },
      signal,
      budget,
    );
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** The SSLRequest message of the PostgreSQL protocol. */
const tlsRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

async function requestTls(socket: Socket, signal: AbortSignal): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const onClose = (): void => reject(new Error('the connection was closed'));
  socket.once('data', resolve).once('close', onClose);
  socket.write(tlsRequest);
  try {
    const response = (await untilAborted(promise, signal)).toString('latin1');
    // Accept only a one-byte response to the TLS request. Extra bytes could be plaintext that an attacker injected
    // before the TLS handshake.
    if (response === 'S' || response === 'N') return response === 'S';
    throw new Error('the server sent an unexpected response to the TLS request');
  } finally {
    socket.pause();
    socket.off('data', resolve).off('close', onClose);
  }
}
