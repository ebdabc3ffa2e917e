import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { openClient } from '@lockstep/client';
import type { PathReport } from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode, TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { fetchNodeMetrics } from '../../../support/node-metrics.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { startWebhookReceiver } from '../../api/events/receiver.fixture.ts';

const hourMs = 3_600_000;

async function readReport(node: TestNode, path: string): Promise<PathReport> {
  return (await node.data('GET', `sys/access/path?path=${path}&limit=1000`)) as PathReport;
}

async function listCapabilities(node: TestNode, path: string): Promise<readonly string[]> {
  return (await readReport(node, path)).did.items.map(({ capability }) => capability).sort();
}

async function listGapReasons(node: TestNode): Promise<readonly string[]> {
  return (await readReport(node, 'sys/mounts')).evidence.gaps.map(({ reason }) => reason);
}

const writeSecret = (node: TestNode, name: string): Promise<unknown> =>
  node.data('POST', `secret/data/${name}`, { data: { name } });

describe('one node', () => {
  let cluster: TestCluster;
  let node: TestNode;
  const readMetric = async (name: string): Promise<number | undefined> =>
    (await fetchNodeMetrics(cluster, node)).get(`lockstep_uses_${name}`);

  beforeAll(async () => {
    cluster = await TestCluster.start({ isInProcess: true, hasKv: true });
    node = cluster.first;
  });
  afterAll(() => cluster.close());

  test('writes one use for many reads over gRPC and HTTP', async () => {
    const client = openClient({ addresses: [`http://${node.grpc}`], token: node.rootToken });
    onTestFinished(() => client.close());
    await writeSecret(node, 'often');
    // The second report stores the use of the first.
    for (let at = 0; at < 2; at++) await readReport(node, 'secret/often');
    const written = (await readMetric('written_total')) ?? 0;
    expect(await client.request('read', 'secret/data/often')).toMatchObject({ kind: 'applied' });
    expect(await listCapabilities(node, 'secret/often')).toEqual(['create', 'read']);
    for (let at = 0; at < 200; at++) await node.data('GET', 'secret/data/often');
    await readReport(node, 'secret/often');
    expect(await readMetric('written_total')).toBe(written + 1);
  });

  test('records a node-local route', async () => {
    await node.call('GET', 'sys/metrics');
    expect(await listCapabilities(node, 'sys/metrics')).toEqual(['read']);
  });

  test('records the events of a subscription and a webhook, and both again while they are idle', async () => {
    await using receiver = await startWebhookReceiver();
    await node.data('POST', 'sys/events/webhooks/hook', { ...receiver.fields, event_types: 'kv-v2/data-write' });
    const subscriber = await subscribeToEvents(node, 'kv-v2/data-write');
    await writeSecret(node, 'watched');
    await subscriber.next();
    await expect.poll(() => listCapabilities(node, 'secret/watched')).toEqual(['create', 'subscribe', 'subscribe']);
    node.advance(3 * hourMs);
    const listRecent = async (): Promise<unknown> =>
      (await readReport(node, 'sys/events/subscribe/kv-v2/data-write')).did.items.filter(
        (use) => Date.parse(use.last_used) > Date.now() + 2 * hourMs,
      );
    await expect.poll(listRecent).toHaveLength(2);
    subscriber.close();
    await node.data('DELETE', 'sys/events/webhooks/hook');
  });

  test('reports a gap while the disk is full, and stores the uses afterwards', async () => {
    await writeSecret(node, 'full');
    node.freeBytes = node.config.disk.stopFreeBytes - 1;
    await waitUntil(async () => (await node.call('POST', 'secret/data/full', { body: { data: {} } })).status === 507);
    await node.data('GET', 'secret/data/full');
    expect(await listGapReasons(node)).toEqual(['backlog']);
    expect(await readMetric('queued')).toBeGreaterThan(0);
    node.freeBytes = 2 ** 40;
    await expect.poll(() => listGapReasons(node)).toEqual([]);
    expect(await listCapabilities(node, 'secret/full')).toContain('read');
  });

  test('loses nothing if it is sealed and then stopped', async () => {
    await writeSecret(node, 'sealed');
    await node.data('PUT', 'sys/seal');
    await node.stop();
    await node.start();
    expect([await listCapabilities(node, 'secret/sealed'), await listGapReasons(node)]).toEqual([['create'], []]);
  });
});

test("records forwarded requests, and a gap for those with the source Vault's tokens", async () => {
  const source = createServer((_request, response) => response.end('{"sealed":false,"data":{}}'));
  await once(source.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => source.close().closeAllConnections());
  const node = await startTestNode({ hasKv: true });
  onTestFinished(() => node.close());
  const address = `http://127.0.0.1:${(source.address() as AddressInfo).port}`;
  await node.data('PUT', 'sys/forwarding', { address, token: 'hvs.forwarding' });
  await node.data('PUT', 'sys/forwarding/mounts/secret', { revert: true });
  await node.data('GET', 'secret/data/remote');
  expect([await listCapabilities(node, 'secret/remote'), await listGapReasons(node)]).toEqual([['read'], []]);
  await node.call('GET', 'secret/data/remote', { token: 'hvs.source' });
  expect(await listGapReasons(node)).toEqual(['forwarded']);
});

describe('three nodes, one with a request worker', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let other: TestNode;

  beforeAll(async () => {
    cluster = await TestCluster.create({ nodes: 3, workers: 0, hasKv: true });
    node = cluster.first;
    other = cluster.getNode(1);
    node.configure({ request_workers: 1 });
    await cluster.start();
  });
  afterAll(() => cluster.close());

  /** Writes secrets through `node`, and returns a check that each write is recorded or lies in a gap. */
  async function writeSecrets(folder: string): Promise<() => Promise<void>> {
    const writes: { readonly path: string; readonly timeMs: number }[] = [];
    for (let at = 0; at < 20; at++) {
      const path = `secret/data/${folder}/${at}`;
      writes.push({
        path,
        timeMs: Date.parse(String((await node.data('POST', path, { data: { at } }))['created_time'])),
      });
      if (at === 9) await readReport(other, path);
    }
    return async () => {
      const { did, evidence } = await other.until('a report', () => readReport(other, `secret/${folder}/`));
      const isInGap = (timeMs: number): boolean =>
        evidence.gaps.some(({ start, end }) => Date.parse(start) <= timeMs && timeMs <= Date.parse(end));
      expect(
        writes.filter(({ path, timeMs }) => !did.items.some((use) => use.path === path) && !isInGap(timeMs)),
      ).toEqual([]);
      expect(isInGap(writes[5]!.timeMs), 'a gap starts at the last flush').toBe(false);
    };
  }

  test("a report has another node's use at once", async () => {
    await writeSecret(node, 'fresh');
    expect([await listCapabilities(other, 'secret/fresh'), await listGapReasons(other)]).toEqual([['create'], []]);
  });

  test('a clean stop leaves no gap', async () => {
    await writeSecret(node, 'stopped');
    await node.stop();
    // The next test needs these routes. They make the node start from the sources, which is slow.
    await node.start({
      nodeArguments: ['--import', new URL('../../node/workers/fault-routes.fixture.ts', import.meta.url).href],
    });
    await other.waitUntilServing();
    await expect.poll(() => listGapReasons(other)).toEqual([]);
    expect(await listCapabilities(other, 'secret/stopped')).toEqual(['create']);
  });

  test('after the exit of a worker, each use is recorded or lies in a gap', async () => {
    const check = await writeSecrets('worker');
    await expect(node.call('GET', 'secret/data/fault/exit')).rejects.toThrow();
    await check();
    await node.waitUntilServing();
    expect(await listGapReasons(other)).toEqual(['worker-lost']);
  });

  test('after a kill, each use is recorded or lies in a gap, before and after the restart', async () => {
    const check = await writeSecrets('killed');
    await node.process.kill();
    await check();
    await node.start();
    await expect.poll(() => listGapReasons(other)).toEqual(['worker-lost', 'unclean-stop']);
    await check();
  });

  test('the gap of a dead member outlasts its removal', async () => {
    const check = await writeSecrets('removed');
    await node.process.kill();
    await other.until('the removal', () => other.data('POST', 'sys/cluster/remove', { node: node.name }));
    await expect.poll(() => listGapReasons(other)).toContainEqual('member-removed');
    await check();
  });
});
