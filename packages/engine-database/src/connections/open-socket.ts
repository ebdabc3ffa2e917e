import type { Socket } from 'node:net';
import type { OutboundNetwork, SocketTarget } from '@lockstep/contract/outbound-network';
import { limitResponseSize } from './limit-response-size.ts';

/** Opens a TCP or Unix socket to a database, with a limit on the size of responses. */
export async function openSocket(network: OutboundNetwork, target: SocketTarget, signal: AbortSignal): Promise<Socket> {
  const socket = await network.connect(target, signal);
  limitResponseSize(socket, network.budget);
  return socket;
}
