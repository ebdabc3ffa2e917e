import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { TestNode } from '../../support/cluster/test-node.ts';

export type NodeAddresses = Pick<TestNode, 'http' | 'grpc' | 'peer'>;

/** Sends abusive traffic on one unauthenticated connection, and resolves when the connection closes. */
export type Attack = (node: NodeAddresses) => Promise<void>;

/** Attacks that each attacker runs concurrently. */
export const floodAttacks: readonly Attack[] = [
  sendPartialMessages,
  sendPartialBody,
  (node) => holdIdleTcp(node.peer),
  (node) => holdIdleTcp(new URL(node.http).host),
  holdIdleTls,
  holdIdleTls,
  sendInvalidRequests,
];

/**
 * Source IP address of the attackers. It must differ from the test clients' addresses, because nodes relax their limits
 * for an address that has sent a valid token. 127.0.0.3 is available only on Linux.
 */
const source = process.platform === 'linux' ? { localAddress: '127.0.0.3' } : {};

const unfinishedBytes = 60 * 1024;
const noiseEveryMs = 1_000;

const messagePrefix = Buffer.alloc(unfinishedBytes);
messagePrefix.writeUInt32BE(1024 * 1024, 1);

/** Announces 1 MiB gRPC messages but sends only the start of each. */
async function sendPartialMessages(node: NodeAddresses): Promise<void> {
  const socket = openTls(node.grpc, 'h2');
  const session = connectHttp2(`https://${node.grpc}`, { createConnection: () => socket });
  session.on('error', () => session.destroy());
  const headers = {
    ':method': 'POST',
    ':path': '/lockstep.sys.v1.SysService/Call',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  for (let calls = 0; calls < 20; calls += 1)
    session
      .request(headers)
      .on('error', () => undefined)
      .write(messagePrefix);
  // Wait for the socket to close, not the HTTP/2 session. A session that closes before it connects emits no event.
  await untilClosed(socket);
  session.destroy();
}

async function sendPartialBody(node: NodeAddresses): Promise<void> {
  const socket = openTls(new URL(node.http).host);
  socket.write('POST /v1/auth/approle/login HTTP/1.1\r\nHost: a\r\nContent-Length: 65000\r\n\r\n');
  socket.write(Buffer.alloc(unfinishedBytes, 0x20));
  await untilClosed(socket.resume());
}

async function holdIdleTcp(address: string): Promise<void> {
  const [host = '', port = ''] = address.split(':');
  const socket = connect({ ...source, host, port: Number(port) });
  socket.on('error', () => undefined);
  await untilClosed(socket.resume());
}

async function holdIdleTls(node: NodeAddresses): Promise<void> {
  await untilClosed(openTls(new URL(node.http).host).resume());
}

/** Repeatedly sends requests with a long path and a long invalid token. */
async function sendInvalidRequests(node: NodeAddresses): Promise<void> {
  const socket = openTls(new URL(node.http).host);
  const send = (): void => {
    const path = `secret/data/${'long/'.repeat(60)}${'x'.repeat(500)}`;
    socket.write(`GET /v1/${path} HTTP/1.1\r\nHost: a\r\nX-Vault-Token: hvs.${'y'.repeat(400)}\r\n\r\n`);
  };
  const timer = setInterval(send, noiseEveryMs);
  send();
  await untilClosed(socket.resume());
  clearInterval(timer);
}

/**
 * Shared TLS context, since creating one costs more than a handshake. X25519 is the cheapest curve for the attacker.
 */
const secureContext = createSecureContext({ ecdhCurve: 'X25519' });

function openTls(address: string, protocol: 'h2' | 'http/1.1' = 'http/1.1'): Socket {
  const [host = '', port = ''] = address.split(':');
  const options = {
    ...source,
    host,
    port: Number(port),
    secureContext,
    rejectUnauthorized: false,
    ALPNProtocols: [protocol],
  };
  return connectTls(options).on('error', () => undefined);
}

function untilClosed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()));
}
