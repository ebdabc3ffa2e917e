import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { FuzzExchange, FuzzPort } from './exchange.ts';

/** Loads a node's peer key and certificate, simulating an attacker who stole its files. */
export function loadPeerTlsContext({ configFile }: TestNode): SecureContext {
  const read = (name: string): Buffer => readFileSync(join(dirname(configFile), name));
  return createSecureContext({ cert: read('peer.pem'), key: read('peer.key') });
}

/** Time to wait for a response. Short, because most malformed input gets none. */
const responseTimeoutMs = 100;
/** Timeout for a whole exchange, allowing for a busy machine. */
const exchangeTimeoutMs = 5_000;

/** Sends an exchange to a node. Resolves when the connection closes, regardless of the outcome. */
export function sendFuzzExchange(
  node: Pick<TestNode, FuzzPort>,
  exchange: FuzzExchange,
  member: SecureContext,
): Promise<void> {
  const [host = '', port = ''] = new URL(
    exchange.port === 'http' ? node.http : `https://${node[exchange.port]}`,
  ).host.split(':');
  return new Promise((resolve) => {
    const network = connect({ host, port: Number(port), noDelay: true });
    const socket = exchange.tls === 'none' ? network : startTls(network, exchange, member);
    const finish = (): void => {
      clearTimeout(timeout);
      network.destroy();
      resolve();
    };
    const timeout = setTimeout(finish, exchangeTimeoutMs);
    // Listen on both the TCP and the TLS socket, because Node.js may emit these events on only one of them.
    for (const one of new Set([network, socket])) one.on('error', finish).once('close', finish);
    void writePackets({ network, socket }, exchange);
  });
}

function startTls(socket: Socket, { port, tls }: FuzzExchange, secureContext: SecureContext): Socket {
  return connectTls({
    socket,
    rejectUnauthorized: false,
    ALPNProtocols: [port === 'http' ? 'http/1.1' : 'h2'],
    ...(tls === 'member' ? { secureContext } : {}),
  });
}

async function writePackets(
  { network, socket }: { readonly network: Socket; readonly socket: Socket },
  { packets, ending }: FuzzExchange,
): Promise<void> {
  for (const packet of packets) await new Promise((resolve) => socket.write(packet, resolve));
  if (ending === 'finish') socket.end();
  if (ending !== 'reset')
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, responseTimeoutMs);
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
