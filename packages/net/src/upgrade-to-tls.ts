import type { Socket } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { type ResponseBudget, waitForSocket } from '@lockstep/contract/outbound-network';
import { normalizeTlsOptions } from './tls-options.ts';

/** Performs a client's TLS handshake on a connected socket. Destroys the socket if it fails or `signal` aborts first. */
export async function upgradeToTls(
  socket: Socket,
  options: ConnectionOptions,
  signal: AbortSignal,
  budget: ResponseBudget | undefined,
): Promise<TLSSocket> {
  const stream = budget?.paceReads(socket) ?? socket;
  return await waitForSocket(connect({ ...normalizeTlsOptions(options), socket: stream }), 'secureConnect', signal);
}
