import { get } from 'node:https';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { openTlsSocket } from '../../node/listeners/tls-client.fixture.ts';

test('a node that waits to join honors uninitcode', async () => {
  await using cluster = await TestCluster.create({ nodes: 0 });
  const node = await cluster.createNode('waiting');
  const getStatus = (query: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      // Skip TLS verification, because the node has not joined a cluster and still has a self-signed certificate.
      get(`${node.http}/v1/sys/health?${query}`, { rejectUnauthorized: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject);
    });
  await node.open();
  await node.until('it listens', async () => (await getStatus('')) === 501);
  expect(await getStatus('standbyok=true&sealedcode=204&uninitcode=204')).toBe(204);
});

test('a node is ready only while it has a leader and has caught up', async () => {
  await using cluster = await TestCluster.create({ nodes: 0 });
  const first = await cluster.bootstrap('node-1');
  const second = await cluster.createNode('node-2');
  const getStatus = async (query: string): Promise<number> => (await second.call('GET', `sys/health?${query}`)).status;

  second.configure({ node_certificate_names: ['vault.example.com', '127.0.0.1', '::1'] });
  await second.joinThrough(first);
  await second.until('it is ready', async () => (await getStatus('standbyok=true')) === 200);
  const socket = await openTlsSocket('http', second.http);
  const { subjectaltname } = socket.getPeerCertificate();
  socket.destroy();
  expect(subjectaltname).toBe('DNS:vault.example.com, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1');

  await first.process.kill();
  await second.until('it is not ready', async () => (await getStatus('standbyok=true')) === 474);
  expect((await second.call('GET', 'sys/health')).body).toMatchObject({ sealed: false, ha_connection_healthy: false });
  expect(await getStatus('standbyok=true&sealedcode=204&uninitcode=204')).toBe(204);
  expect((await second.call('GET', 'sys/seal-status')).status).toBe(200);

  await first.open();
  await second.until('it is ready again', async () => (await getStatus('standbyok=true')) === 200);
});
