import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PeerNetwork } from './peer-network.ts';

// Node `a` connects to node `b`. Each direction has its own link condition.
let network: PeerNetwork;
let server: Server;
let atB: Promise<Socket>;
const sockets: Socket[] = [];

beforeEach(async () => {
  server = createServer({ allowHalfOpen: true });
  atB = new Promise((resolve) => server.once('connection', resolve));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.12', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const endpoints = [
    { name: 'a', source: '127.0.0.11', listenAddress: { host: '127.0.0.11', port: 1 } },
    { name: 'b', source: '127.0.0.12', listenAddress: { host: '127.0.0.12', port } },
  ];
  network = await PeerNetwork.open(endpoints, () => 0.5);
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await network.close();
  server.close();
});

interface TestSocket {
  readonly socket: Socket;
  readonly received: () => string;
}

function trackSocket(socket: Socket): TestSocket {
  let text = '';
  socket.on('data', (bytes: Buffer) => (text += bytes.toString()));
  socket.on('error', () => undefined);
  sockets.push(socket);
  return { socket, received: () => text };
}

function dial(source: string): Socket {
  const [host = '', port = ''] = network.getProxyAddress('b').split(':');
  return connect({ host, port: Number(port), localAddress: source });
}

async function connectPair(): Promise<{ readonly a: TestSocket; readonly b: TestSocket }> {
  const a = trackSocket(dial('127.0.0.11'));
  return { a, b: trackSocket(await atB) };
}

test('forwards data in both directions on a healthy link', async () => {
  const { a, b } = await connectPair();
  a.socket.write('to b');
  b.socket.write('to a');
  await expect.poll(() => [a.received(), b.received()]).toEqual(['to a', 'to b']);
});

test('buffers only the cut direction and delivers its data after healing', async () => {
  const { a, b } = await connectPair();
  network.set('a', 'b', { kind: 'cut' });
  a.socket.write('held');
  b.socket.write('answer');
  await expect.poll(() => [a.received(), network.counts.held]).toEqual(['answer', 1]);
  expect(b.received()).toBe('');
  network.heal();
  await expect.poll(() => b.received()).toBe('held');
});

test('delays end of stream on a cut link', async () => {
  const { a, b } = await connectPair();
  let hasEnded = false;
  b.socket.on('end', () => (hasEnded = true));
  network.setNodeLinks('a', 'from', { kind: 'cut' });
  a.socket.end('final data');
  b.socket.write('answer');
  await expect.poll(() => [a.received(), network.counts.held]).toEqual(['answer', 2]);
  expect(hasEnded).toBe(false);
  network.heal();
  await expect.poll(() => [b.received(), hasEnded]).toEqual(['final data', true]);
});

test('preserves order under delay and loss, and counts both', async () => {
  const { a, b } = await connectPair();
  network.set('a', 'b', { kind: 'delay', ms: 20, spreadMs: 0 });
  a.socket.write('1');
  await expect.poll(() => network.counts.delayed).toBe(1);
  network.set('a', 'b', { kind: 'loss', chance: 1, stallMs: 20 });
  a.socket.write('2');
  await expect.poll(() => network.counts.lost).toBe(1);
  network.heal();
  a.socket.write('3');
  await expect.poll(() => b.received()).toBe('123');
});

test('closes both ends on reset', async () => {
  const { a, b } = await connectPair();
  const closed = Promise.all([a, b].map(({ socket }) => new Promise((resolve) => socket.once('close', resolve))));
  network.reset('b', 'a');
  await closed;
  expect(network.counts.resets).toBe(1);
});

test('rejects connections from an unknown source address', async () => {
  const unknownPeer = trackSocket(dial('127.0.0.99'));
  await new Promise((resolve) => unknownPeer.socket.once('close', resolve));
  expect(network.counts).toMatchObject({ refused: 1, connections: 0 });
});
