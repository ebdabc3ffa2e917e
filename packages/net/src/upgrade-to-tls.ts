import type { Socket } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { type ResponseBudget, waitForSocket } from '@lockstep/contract/outbound-network';
import { limitHandshake } from '@lockstep/contract/outbound-tls';
import { normalizeTlsOptions } from './tls-options.ts';

/**
 * Performs a client's TLS handshake on a connected socket. Destroys the socket if it fails or `signal` aborts first.
 */
export async function upgradeToTls(
  socket: Socket,
  options: ConnectionOptions,
  signal: AbortSignal,
  budget: ResponseBudget | undefined,
): Promise<TLSSocket> {
  return await waitForSocket(startTlsHandshake(socket, options, budget), 'secureConnect', signal);
}

/** Like {@link upgradeToTls}, for a library that waits for the handshake itself. */
export function startTlsHandshake(
  socket: Socket,
  options: ConnectionOptions,
  budget: ResponseBudget | undefined,
): TLSSocket {
  const stream = budget?.paceReads(socket) ?? socket;
  const secure = connect({ ...normalizeTlsOptions(options), socket: stream });
  limitHandshake(stream, secure);
  return secure;
}
