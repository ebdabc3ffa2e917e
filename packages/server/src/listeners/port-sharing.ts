import { once } from 'node:events';
import type { Server } from 'node:net';
import { unauthenticatedConnectionsMax } from './limits.ts';

export interface PortSharing {
  /** Number of threads that serve the port. The kernel spreads new connections evenly over them. Defaults to 1. */
  readonly threadCount?: number | undefined;
}

/**
 * Returns one thread's share of a listener's limit. Fixed shares keep the total within the limit, and stop a client
 * that fills one thread from evicting the connections of the others.
 */
export function getThreadShare(limit: number, { threadCount = 1 }: PortSharing): number {
  return Math.floor(limit / threadCount);
}

/** Binds a server to its address, with `SO_REUSEPORT` if several threads serve it. Returns the port. */
export async function bindServer(
  server: Server,
  { host, port, threadCount = 1 }: PortSharing & { readonly host: string; readonly port: number },
): Promise<number> {
  // Node's default backlog of 511 can overflow in one long event loop turn. A backlog above the limit would admit a
  // burst that the listener then closes, whereas clients repeat a SYN that the kernel has dropped.
  const backlog = getThreadShare(unauthenticatedConnectionsMax, { threadCount });
  server.listen({ host, port, backlog, reusePort: threadCount > 1 });
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the listener has no port');
  return address.port;
}
