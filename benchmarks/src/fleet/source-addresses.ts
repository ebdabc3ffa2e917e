import { Agent } from 'node:https';
import { createSecureContext } from 'node:tls';

/** Returns the loopback address of a host. The nodes' queues and limits distinguish their clients by address. */
export function getSourceAddress(hostIndex: number): string {
  return `127.1.${Math.floor(hostIndex / 250)}.${1 + (hostIndex % 250)}`;
}

/**
 * Makes each HTTPS connection of this process start at the address that `getAddress` returns. The connections also
 * share one TLS context, which costs as much to create as a handshake.
 */
export function bindConnections(ca: string, getAddress: () => string | undefined): void {
  const secureContext = createSecureContext({ ca });
  const createConnection = Reflect.get(Agent.prototype, 'createConnection');
  Agent.prototype.createConnection = function (this: Agent, options, callback) {
    const own = { localAddress: getAddress(), secureContext };
    return createConnection.call(this, { ...options, ...own }, callback);
  };
}
