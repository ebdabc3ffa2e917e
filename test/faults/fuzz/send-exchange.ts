import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import type { DevNode } from '@lockstep/dev-cluster/dev-cluster';
import type { Exchange, Port } from './exchange.ts';

/** Loads a node's peer key and certificate, simulating an attacker who stole its files. */
export function memberContext({ configFile }: DevNode): SecureContext {
  const read = (name: string): Buffer => readFileSync(join(dirname(configFile), name));
  return createSecureContext({ cert: read('peer.pem'), key: read('peer.key') });
}

/** Time to wait for a response. Short, because most malformed input gets none. */
const answerWithinMs = 100;
/** Timeout for a whole exchange, allowing for a busy machine. */
const overWithinMs = 5_000;

/** Sends an exchange to a node. Resolves when the connection closes, regardless of the outcome. */
export function sendExchange(node: Pick<DevNode, Port>, exchange: Exchange, member: SecureContext): Promise<void> {
  const [host = '', port = ''] = new URL(
    exchange.port === 'http' ? node.http : `https://${node[exchange.port]}`,
  ).host.split(':');
  return new Promise((resolve) => {
    const network = connect({ host, port: Number(port), noDelay: true });
    const socket = exchange.tls === 'none' ? network : secured(network, exchange, member);
    const over = (): void => {
      clearTimeout(late);
      network.destroy();
      resolve();
    };
    const late = setTimeout(over, overWithinMs);
    // Node.js may emit these events on only one of the TCP and TLS sockets.
    for (const one of new Set([network, socket])) one.on('error', over).once('close', over);
    void converse({ network, socket }, exchange);
  });
}

function secured(socket: Socket, { port, tls }: Exchange, secureContext: SecureContext): Socket {
  return connectTls({
    socket,
    rejectUnauthorized: false,
    ALPNProtocols: [port === 'http' ? 'http/1.1' : 'h2'],
    ...(tls === 'member' ? { secureContext } : {}),
  });
}

async function converse(
  { network, socket }: { readonly network: Socket; readonly socket: Socket },
  { packets, ending }: Exchange,
): Promise<void> {
  for (const packet of packets) await new Promise((resolve) => socket.write(packet, resolve));
  if (ending === 'finish') socket.end();
  if (ending !== 'reset')
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, answerWithinMs);
      const done = (): void => {
        clearTimeout(timer);
        resolve();
      };
      socket.once('close', done);
      if (ending === 'finish') socket.resume();
      else socket.once('data', done);
    });
  network.resetAndDestroy();
}
