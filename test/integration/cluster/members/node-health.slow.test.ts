import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { ChangeFeeds } from '@lockstep/agent/changes/change-feed';
import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { readHealth, watchGoaway } from '../../../support/node-health.fixture.ts';
import { fetchNodeMetrics } from '../../../support/node-metrics.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { HostMachine, prepareForServices } from '../../workloads/hosts/enrolled-host.fixture.ts';

let cluster: TestCluster;
const hostTokens: string[] = [];
let probeLines = 0;
/** The names of the nodes whose lines the audit server leaves unanswered. */
const hung = new Set<string>();
const auditServer = createServer((request, response) => {
  const answer = (line: string): void => {
    if (line.includes('health-probe')) probeLines++;
    if (!hung.has(request.url?.slice(1) ?? '')) response.writeHead(line.includes('data/refused') ? 413 : 204).end();
  };
  text(request).then(answer, () => undefined);
});

beforeAll(async () => {
  const { http: port } = await reservePorts();
  await once(auditServer.listen(port, '127.0.0.1'), 'listening');
  cluster = await TestCluster.create({ nodes: 3, isInProcess: true });
  for (const node of cluster.nodes)
    node.configure({ audit: [{ type: 'http', options: { uri: `http://127.0.0.1:${port}/${node.name}` } }] });
  await cluster.start();
  await prepareForServices(cluster.first);
  for (let index = 0; index < 16; index++)
    hostTokens.push(await (await HostMachine.enroll(cluster.first, `host-${index}`)).logIn());
});
afterAll(async () => {
  await cluster.close();
  auditServer.close().closeAllConnections();
});

const readAll = (): Promise<readonly string[]> => Promise.all(cluster.nodes.map(readHealth));

/** Behind a load balancer, a host's subscription and probes can reach other nodes, so only a response ends its wait. */
async function expectRefusedDeliveries(node: TestNode): Promise<void> {
  const options = { body: { services: [{ name: 'orders' }] }, headers: { 'X-Lockstep-Timeout': '55s' } };
  const send = (token: string) => node.call('POST', 'sys/hosts/self/deliver', { ...options, token, withinMs: 15_000 });
  for (const { status } of await Promise.all(hostTokens.map(send))) expect(status).toBeGreaterThan(500);
}

test("an agent's subscription moves to the node that its waiting requests would keep probing", async () => {
  const connection = { addresses: cluster.nodes.map(({ http }) => http) };
  const { endpoints, close } = openHttpClient(connection);
  onTestFinished(close);
  const feeds = new ChangeFeeds({ ...connection, endpoints }, () => undefined);
  const { signal } = new AbortController();
  const watch = feeds.getWatcher({ getToken: async () => cluster.rootToken, getTokenSignal: () => signal });
  onTestFinished(watch('secret/data/a', () => undefined));
  await waitUntil(() => feeds.connectedCount === 1);
  endpoints.record(await endpoints.select(), { kind: 'refused', code: 'unavailable', subcode: 'overloaded' });
  const next = await endpoints.select();
  expect(endpoints.isKnownHealthy(next)).toBe(false);
  await endpoints.checkSilence(next);
  await expect.poll(() => endpoints.isKnownHealthy(next), { timeout: 15_000 }).toBe(true);
});

test('a line that the audit server refuses fails only its own request', async () => {
  const { first } = cluster;
  // The server also refuses the shortened line, which still has the path.
  const body = { data: { key: 'value' } };
  expect((await first.call('POST', 'secret/data/refused', { body })).status).toBe(503);
  expect((await first.call('GET', 'sys/policy/default')).status).toBe(200);
  await first.call('POST', 'secret/data/refused', { body });
  await waitUntil(() => probeLines > 0);
  expect(await readHealth(first)).toBe('200');
});

test('a leader that cannot audit hands over and ends its connections, until all nodes share the problem', async () => {
  const sick = await cluster.waitForLeader();
  const healthy = cluster.getNode(sick === cluster.first ? 1 : 0);
  const sickGoaway = await watchGoaway(sick);
  const healthyGoaway = await watchGoaway(healthy);
  const subscriber = await subscribeToEvents(sick, '*');
  hung.add(sick.name);
  await expectRefusedDeliveries(sick);
  expect((await sick.call('GET', 'sys/policy/default')).status).toBe(503);
  await healthy.data('POST', 'secret/data/a', { data: { b: 'c' } });
  await expect.poll(() => readHealth(sick)).toBe('474 audit-failing');
  expect(await subscriber.ended()).toBe('1001 the node is unhealthy');
  await waitUntil(async () => sickGoaway() && (await cluster.waitForLeader()) !== sick);
  for (const path of ['sys/cluster/members', 'sys/storage/raft/autopilot/state'])
    await expect.poll(async () => (await healthy.call('GET', path)).text).toContain('cannot write to any audit device');
  const metrics = Object.fromEntries(await fetchNodeMetrics(cluster, sick));
  expect(metrics).toMatchObject({ lockstep_node_serving: 0, 'lockstep_node_problem{problem="audit-failing"}': 1 });
  for (const liveness of ['sys/seal-status', 'sys/health?standbyok=true&sealedcode=200'])
    expect((await sick.call('GET', liveness)).status).toBe(200);
  expect(healthyGoaway()).toBe(false);

  for (const { name } of cluster.nodes) hung.add(name);
  await Promise.all(cluster.nodes.map((node) => node.call('GET', 'sys/policy/default')));
  await expect.poll(readAll).toEqual(Array(3).fill('200 audit-failing'));
  expect(sick.logged).not.toContain('node-recovered');
  hung.clear();
  await expect.poll(readAll).toEqual(['200', '200', '200']);
});

test('a full disk takes a node out only while the others accept writes', async () => {
  cluster.first.freeBytes = 100 * 2 ** 20;
  await expect.poll(readAll).toEqual(['474 disk-full', '200', '200']);
  cluster.getNode(1).freeBytes = cluster.first.freeBytes;
  await expect.poll(readAll).toEqual(['200 disk-full', '200 disk-full', '200']);
  for (const node of cluster.nodes) node.freeBytes = 2 ** 40;
  await expect.poll(readAll).toEqual(['200', '200', '200']);
  // The leader refuses writes until the other nodes have reported their free space.
  for (const node of cluster.nodes)
    await expect.poll(() => node.call('POST', 'secret/data/a', { body: { data: {} } })).toMatchObject({ status: 200 });
});

test('a stop or a removal fails no request of a client that retries, and a node without a quorum drains', async () => {
  const leaving = await cluster.waitForLeader();
  const others = cluster.nodes.filter((node) => node !== leaving);
  const staying = cluster.getNode(others[0]?.name ?? '');
  const stayingGoaway = await watchGoaway(staying);
  const writeDuring = async (change: () => Promise<unknown>): Promise<void> => {
    const options = { token: cluster.rootToken, deadlineMs: 30_000 };
    const clients = [
      openHttpClient({ ...options, addresses: [leaving.http, staying.http] }),
      openClient({ ...options, addresses: [`http://${leaving.grpc}`, `http://${staying.grpc}`] }),
    ];
    onTestFinished(() => clients.forEach((client) => client.close()));
    const write = async (): Promise<void> => {
      const writes = clients.map((client, at) => client.request('write', `secret/data/${at}`, { data: { b: 'c' } }));
      expect(await Promise.all(writes)).toMatchObject([{ kind: 'applied' }, { kind: 'applied' }]);
    };
    await write();
    let isDone = false;
    await Promise.all([waitUntil(() => write().then(() => isDone)), change().finally(() => (isDone = true))]);
    await write();
  };
  await writeDuring(() => leaving.stop());
  await leaving.start();
  const leavingGoaway = await watchGoaway(leaving);
  await writeDuring(async () => {
    await staying.data('POST', 'sys/cluster/remove', { node: leaving.name });
    await waitUntil(leavingGoaway);
  });
  expect(await readHealth(leaving)).toMatch(/^530 .*removed/);
  expect(stayingGoaway()).toBe(false);
  await others[1]?.stop();
  await expectRefusedDeliveries(staying);
  await waitUntil(stayingGoaway);
  expect(await readHealth(staying)).toBe('474 out-of-contact');
  await cluster.stop();
});

test('an expired certificate takes a node out unless all have expired', async () => {
  await using pair = await TestCluster.start({ nodes: 2, isInProcess: true, hasTls: true });
  const readBoth = (): Promise<readonly string[]> => Promise.all(pair.nodes.map(readHealth));
  const [certificate] = pair.first.server.context.certificates;
  pair.first.clockErrorMs = (certificate?.status.expiresMs ?? 0) - Date.now() + 60_000;
  await expect.poll(readBoth).toEqual(['474 certificate-expired', '200']);
  pair.getNode(1).clockErrorMs = pair.first.clockErrorMs;
  await expect.poll(readBoth).toEqual(Array(2).fill('200 certificate-expired'));
});
