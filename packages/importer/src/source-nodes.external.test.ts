import { parseAddress } from '@lockstep/client/addresses';
import { openHttpNodeConnectionPool } from '@lockstep/client/http-exchange';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { waitUntil } from '@lockstep/test/support/wait';
import { expect, onTestFinished, test } from 'vitest';
import { createMigrationClient, getStringField } from './migration-client.ts';
import { watchSourceNodes } from './source-nodes.ts';

const connect = (address: string) => openHttpNodeConnectionPool(parseAddress(address, 0), { ca: undefined });

test('a cluster runs while any node does, and only a seal shows that a node has stopped', async () => {
  const server = await startReferenceServer({ program: 'vault', raftNodes: 3 });
  onTestFinished(() => server.close());
  const source = createMigrationClient({ node: connect(server.address), token: server.rootToken });
  await waitUntil(async () => Object(await source.request('GET', 'sys/ha-status')).nodes.length === 3);
  const readState = await watchSourceNodes(source, connect);
  const readBehindFirewall = await watchSourceNodes(source, (address) =>
    connect(address === server.address ? address : 'http://127.0.0.1:1'),
  );
  await server.call('POST', 'sys/seal');
  expect(await readState()).toEqual({ kind: 'running' });
  expect(await readBehindFirewall()).toEqual({ kind: 'unknown', addresses: server.addresses.slice(1).toSorted() });
  await server.close();
  expect(await readState()).toEqual({ kind: 'unknown', addresses: server.addresses.toSorted() });
});

test('a seal proves nothing if a load balancer can reach a member that sys/ha-status omits', async () => {
  const server = await startReferenceServer({ program: 'vault', raftNodes: 3 });
  onTestFinished(() => server.close());
  await server.call('POST', 'sys/seal');
  const connectTo = (address: string) => createMigrationClient({ node: connect(address), token: server.rootToken });
  const readLeader = async () =>
    getStringField(await connectTo(server.addresses[1] ?? '').request('GET', 'sys/leader'), 'leader_address');
  await waitUntil(async () => server.addresses.indexOf(await readLeader()) > 0);
  const readState = await watchSourceNodes(connectTo(await readLeader()), () => connect(server.address));
  expect(await readState()).toMatchObject({ kind: 'unknown' });
});

test.each([{}, { raftNodes: 1 }])('the seal of a single node is enough: %j', async (storage) => {
  const server = await startReferenceServer(storage);
  onTestFinished(() => server.close());
  const source = createMigrationClient({ node: connect(server.address), token: server.rootToken });
  const readState = await watchSourceNodes(source, connect);
  await server.call('POST', 'sys/seal');
  expect(await readState()).toEqual({ kind: 'sealed' });
});
