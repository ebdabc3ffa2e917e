import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { AddressDeniedError } from '@lockstep/contract/outbound-network';
import { expect, it, onTestFinished } from 'vitest';
import { HttpClient } from './http-client.ts';
import { createTestNetwork } from './restricted-network.fixture.ts';

const { signal } = new AbortController();

async function serve() {
  const peers: unknown[] = [];
  const server = createServer((_, response) => response.end('hi'));
  server.on('connection', (socket) => peers.push(socket.localAddress));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { port: (server.address() as AddressInfo).port, peers };
}

it.each(['127.0.0.1', 'localhost', '', '127.1', '2130706433', '::ffff:127.0.0.1'])(
  'checks the address that "%s" resolves to',
  async (host) => {
    const { port, peers } = await serve();
    const connecting = createTestNetwork('0.0.0.0/0', '::/0').connect({ host, port }, signal);
    await expect(connecting).rejects.toThrow(AddressDeniedError);
    expect(peers).toEqual([]);
  },
);

it('connects to the allowed address of a name', async () => {
  const { port } = await serve();
  const socket = await createTestNetwork(`127.0.0.1:${port}`).connect({ host: 'localhost', port }, signal);
  expect(socket.remoteAddress).toBe('127.0.0.1');
  socket.destroy();
});

it('never connects to a Unix socket', async () => {
  const connecting = createTestNetwork('127.0.0.0/8').connect({ path: '/nonexistent/socket' }, signal);
  await expect(connecting).rejects.toThrow('may not connect to a Unix socket');
});

it('does not give a pooled HTTP connection to another network', async () => {
  const { port, peers } = await serve();
  const client = new HttpClient();
  const get = (network?: ReturnType<typeof createTestNetwork>) =>
    client.request(new URL(`http://127.0.0.1:${port}`), { method: 'GET', responseBytesMax: 2, signal, network });
  for (const network of [undefined, createTestNetwork('127.0.0.1'), createTestNetwork('127.0.0.1')])
    expect((await get(network)).body.toString()).toBe('hi');
  await expect(get(createTestNetwork('0.0.0.0/0'))).rejects.toThrow(AddressDeniedError);
  expect(peers).toHaveLength(2);
});
