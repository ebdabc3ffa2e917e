import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { parseAddress } from '@lockstep/client/addresses';
import { openHttpNodeConnectionPool, sendHttpRequest } from '@lockstep/client/http-exchange';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { waitUntil } from '@lockstep/test/support/wait';
import { expect, onTestFinished, test } from 'vitest';
import { createMigrationClient } from './migration-client.ts';
import { watchSourceNodes } from './source-nodes.ts';

const connect = (address: string) => openHttpNodeConnectionPool(parseAddress(address, 0), { ca: undefined });

test('a cluster has stopped only when all of its nodes are known to have stopped', async () => {
  const server = await startReferenceServer({ program: 'vault', raftNodes: 3 });
  onTestFinished(() => server.close());
  const source = createMigrationClient({ node: connect(server.address), token: server.rootToken });
  await waitUntil(async () => Object(await source.request('GET', 'sys/ha-status')).nodes.length === 3);
  const readState = await watchSourceNodes(source, connect);
  const readBehindFirewall = await watchSourceNodes(source, (address) =>
    connect(address === server.addresses[2] ? 'http://127.0.0.1:1' : address),
  );
  await server.call('POST', 'sys/seal');
  expect(await readState()).toBe('running');
  await server.close();
  await waitUntil(async () => (await readState()) === 'stopped');
  expect(await readBehindFirewall()).toBe('unknown');
});

test('a tunnel that has ended is not a stopped node, but a seal is visible through one', async () => {
  const server = await startReferenceServer({ program: 'vault' });
  onTestFinished(() => server.close());
  const tunnel = createServer((socket) => {
    pipeline(socket, connectTcp(Number(new URL(server.address).port), '127.0.0.1'), socket, () => undefined);
  });
  await once(tunnel.listen(0, '127.0.0.1'), 'listening');
  const { port } = tunnel.address() as AddressInfo;
  const node = connect(`http://127.0.0.1:${port}`);
  const readState = await watchSourceNodes(createMigrationClient({ node, token: server.rootToken }), () => node);
  expect(await readState()).toBe('running');
  node.agent.destroy();
  await once(tunnel.close(), 'close');
  expect([await readState(), await readState()]).toEqual(['unknown', 'unknown']);

  const selectProxy = () => new URL(node.address.text);
  const proxied = openHttpNodeConnectionPool(parseAddress(server.address, 0), { ca: undefined, selectProxy });
  const request = { method: 'GET', target: '/v1/sys/seal-status', headers: {}, body: undefined, timeoutMs: 30_000 };
  expect(await sendHttpRequest(proxied, request)).toEqual({ kind: 'not-sent', message: expect.any(String) });

  await once(tunnel.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void tunnel.close());
  await server.call('POST', 'sys/seal');
  expect(await readState()).toBe('stopped');
});
