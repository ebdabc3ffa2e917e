// Full batches of small requests that cost much more than their size, on node processes.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { buildLongHistory } from '../../support/long-history.ts';
import {
  type BatchedRequest,
  batchStallCpuMsMax,
  sendFullBatch,
  stallCpuMsMax,
  stallProbeArguments,
  watchStalls,
} from './stalls.ts';

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

async function createTenantToken(node: TestNode, policy: string): Promise<string> {
  await node.data('POST', 'team/sys/policies/acl/app', { policy });
  const { text } = await node.call('POST', 'team/auth/token/create', { body: { policies: ['app'] } });
  return JSON.parse(text).auth.client_token;
}

async function startCluster(nodes: number): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodes, hasKv: true, nodeArguments: stallProbeArguments });
  await cluster.first.data('POST', 'sys/namespaces/team');
  await cluster.first.data('POST', 'team/sys/mounts/kv', { type: 'kv-v2' });
  return cluster;
}

/**
 * Sends a batch to each node while another client writes, checks that nothing stalls, and returns the batches'
 * statuses.
 */
async function sendBesideWriter(
  { nodes, first }: TestCluster,
  request: BatchedRequest,
  stallMsMax = batchStallCpuMsMax,
): Promise<readonly number[]> {
  // The requests of one token wait in order, so the other client needs its own.
  const token = JSON.parse((await first.call('POST', 'auth/token/create')).text).auth.client_token;
  const readers = nodes.map(watchStalls);
  const progress = { isRunning: true, writes: 0, longestWriteMs: 0 };
  const batches = Promise.all(nodes.map((node) => sendFullBatch(node, request))).finally(
    () => (progress.isRunning = false),
  );
  while (progress.isRunning) {
    const startMs = performance.now();
    // Only the write of metadata has a dry run, and so waits for its turn.
    const path = `secret/${progress.writes++ % 2 === 0 ? 'data' : 'metadata'}/a`;
    const { status, text } = await first.call('POST', path, { token, body: { data: {} } });
    expect(status, text).toBeLessThan(300);
    progress.longestWriteMs = Math.max(progress.longestWriteMs, Math.round(performance.now() - startMs));
  }
  const stallsMs = await Promise.all(readers.map((read) => read()));
  process.stderr.write(
    `${request.path}: stalls of ${stallsMs.join(', ')} ms; ${progress.writes} other writes, each within ${progress.longestWriteMs} ms\n`,
  );
  expect(Math.max(...stallsMs)).toBeLessThanOrEqual(stallMsMax);
  expect(progress.longestWriteMs).toBeLessThan(10_000);
  return (await batches).flat();
}

test("a tenant's moves beyond its quota cause no election, and other clients can write", async () => {
  await using cluster = await startCluster(3);
  const node = cluster.first;
  for (const name of 'abcd') await node.data('POST', `team/kv/import/app/a/${name}`, buildLongHistory());
  const token = await createTenantToken(node, 'path "kv/+/app/*" { policy = "write" }');
  await node.data('POST', 'sys/quotas/namespace/team', { max_storage_bytes: 1 });
  const readTerm = async (): Promise<number> => {
    const { text } = await node.call('GET', 'sys/storage/raft/autopilot/state');
    return Math.max(...[...text.matchAll(/"last_term":(\d+)/g)].map(([, term]) => Number(term)));
  };
  const term = await node.until('its term', async () => Math.max(0, await readTerm()));
  const move = { method: 'POST', path: 'team/kv/move/app/a', body: { to: 'app/longer', recursive: true } };
  const statuses = await sendBesideWriter(cluster, { ...move, token, timeoutSeconds: 15 });
  expect(new Set([...statuses, 504])).toEqual(new Set([429, 504]));
  expect(await readTerm()).toBe(term);
});

describe('a node does not stall', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await startCluster(1);
  });
  afterAll(() => cluster.close());
  const write = (path: string, body = {}) => cluster.first.data('POST', `team/${path}`, body);
  const send = (method: string, path: string, body?: BatchedRequest['body'], token?: string) =>
    sendBesideWriter(cluster, { method, path: `team/${path}`, body, token, timeoutSeconds: 4 });

  test('on copies, pruning writes and deletions in different mounts', async () => {
    for (let at = 0; at < 32; at++) {
      await write(`sys/mounts/kv${at}`, { type: 'kv-v2' });
      await write(`kv${at}/import/a`, buildLongHistory());
    }
    expect(await send('POST', 'kv{n}/copy/a', { to: 'b' })).toContain(200);
    expect(await send('POST', 'kv{n}/data/a', { data: {} })).toContain(200);
    expect(await send('DELETE', 'kv{n}/metadata/b')).toContain(204);
  });

  test('on writes that each rewrite a long list of versions', async () => {
    await write('kv/import/long', buildLongHistory());
    await write('kv/metadata/long', { max_versions: 1_000 });
    expect(await send('POST', 'kv/data/long', { data: {} })).toContain(200);
    expect(await send('GET', 'kv/metadata/long')).toContain(200);
  });

  test('on moves of the largest folder', async () => {
    await Promise.all(times(256, (at) => write(`kv/import/wide/${at}`, buildLongHistory(16, 'a'.repeat(2_000)))));
    const move = { method: 'POST', path: 'team/kv/move/wide', body: { to: 'moved', recursive: true } };
    expect(await sendBesideWriter(cluster, { ...move, timeoutSeconds: 60 })).toContain(200);
  });

  test('on lists that each decode a page of records after a range read', async () => {
    const meta = Object.fromEntries(times(32, (at) => [`key${at}`, 'value']));
    const create = { method: 'POST', path: 'team/auth/token/create', body: { policies: ['default'], ttl: '1h', meta } };
    for (let at = 0; at < 4; at++)
      expect(new Set(await sendFullBatch(cluster.first, { ...create, timeoutSeconds: 60 }))).toEqual(new Set([200]));
    const list = { method: 'LIST', path: 'team/sys/leases/lookup', timeoutSeconds: 60 };
    expect(await sendBesideWriter(cluster, list, stallCpuMsMax)).toContain(200);
  });

  test('on expensive policy checks for a route that the node serves itself', async () => {
    const denied = JSON.stringify(times(5_000, (at) => `*b${at}*`));
    const policy = `path "sys/*" { policy = "sudo" denied_parameters = { a = ${denied} } }`;
    await cluster.first.data('POST', 'sys/policies/acl/slow', { policy });
    const { text } = await cluster.first.call('POST', 'auth/token/create', { body: { policies: ['slow'] } });
    const request = {
      method: 'POST',
      path: 'sys/loggers',
      body: { a: times(130, (at) => `aaaaa${at}`) },
      timeoutSeconds: 4,
    };
    expect(
      await sendBesideWriter(cluster, { ...request, token: JSON.parse(text).auth.client_token }, stallCpuMsMax),
    ).toContain(400);
  });

  test('on requests that each exceed the work budget of a policy check', async () => {
    const denied = JSON.stringify(times(5_000, (at) => `*b${at}*`));
    const token = await createTenantToken(
      cluster.first,
      `path "kv/*" { policy = "write" denied_parameters = { a = ${denied} } }`,
    );
    expect(await send('POST', 'kv/data/a', { a: 'a,'.repeat(130) }, token)).toContain(400);
  });
});
