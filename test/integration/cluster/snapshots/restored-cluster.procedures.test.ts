import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestResponse } from '../../../support/test-client.ts';

// Tests snapshot restores on a cluster of three node processes.
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
});
afterAll(() => cluster.close());

interface RawResponse {
  readonly status: number;
  readonly body: Buffer;
}

function exchange(
  target: TestCluster,
  node: TestNode,
  sent: { method: string; path: string; body?: Buffer; headers?: Record<string, string> },
  caFile = target.caFile,
): Promise<RawResponse> {
  return new Promise((resolve, reject) => {
    const headers = { 'X-Vault-Token': target.rootToken, ...sent.headers };
    const ca = readFileSync(caFile);
    const { method, path, body } = sent;
    const input = request(`${node.http}/v1/${path}`, { method, headers, ca, agent: false }, (response) => {
      const pieces: Buffer[] = [];
      response.on('data', (piece: Buffer) => pieces.push(piece));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(pieces) }));
    });
    input.on('error', reject);
    input.end(body);
  });
}

async function save(target: TestCluster, node: TestNode): Promise<Buffer> {
  const { status, body } = await exchange(target, node, { method: 'GET', path: 'sys/storage/raft/snapshot' });
  expect(status).toBe(200);
  return body;
}

/** Returns the id of the snapshot file in an archive. The id is the hash at the end of the file. */
function listRestoreFiles({ dataDirectory }: TestNode): readonly string[] {
  return readdirSync(join(dataDirectory, 'restores')).filter((name) => name.endsWith('.saved'));
}

async function restore(target: TestCluster, file: Buffer, force = false): Promise<{ status: number; text: string }> {
  const path = `sys/storage/raft/snapshot${force ? '-force' : ''}`;
  const { status, body } = await exchange(target, await target.waitForLeader(), { method: 'POST', path, body: file });
  return { status, text: body.toString() };
}

/** Sends a request with the given token, to the leader by default. */
async function callWithToken(
  token: string,
  { node, method, path, headers }: { node?: TestNode; method: string; path: string; headers?: Record<string, string> },
): Promise<TestResponse> {
  return await (node ?? (await cluster.waitForLeader())).call(method, path, { token, headers });
}

async function put(target: TestCluster, path: string, value: string): Promise<void> {
  await (await target.waitForLeader()).data('POST', `secret/data/${path}`, { data: { value } });
}

async function readValue(node: TestNode, path: string): Promise<unknown> {
  const { status, body } = await node.call('GET', `secret/data/${path}`);
  if (status === 404) return undefined;
  expect(status).toBe(200);
  return (body as { data: { data: { value: unknown } } }).data.data.value;
}

const readFromAllNodes = async (path: string): Promise<readonly unknown[]> =>
  await Promise.all(cluster.nodes.map((node) => readValue(node, path)));

describe('a cluster', () => {
  let saved: Buffer;

  test('redirects a restore from a follower to the leader', async () => {
    const leader = await cluster.waitForLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const body = await save(cluster, follower);
    const refused = await exchange(cluster, follower, { method: 'POST', path: 'sys/storage/raft/snapshot', body });
    expect(refused.status).toBe(307);
    expect(refused.body.toString()).toContain(`this node is not the leader; send the restore to ${leader.http}`);
  });

  test('refuses a chunked restore on a follower, because its client cannot send the file again', async () => {
    const leader = await cluster.waitForLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const sent = { method: 'POST', body: await save(cluster, follower), headers: { 'Transfer-Encoding': 'chunked' } };
    const refused = await exchange(cluster, follower, { ...sent, path: 'sys/storage/raft/snapshot' });
    expect(refused.status).toBe(503);
    expect(refused.body.toString()).toContain(`this node is not the leader; send the restore to ${leader.http}`);
  });

  test('restores the saved data on every node and accepts new writes', async () => {
    await put(cluster, 'kept', 'old');
    saved = await save(cluster, cluster.nodes[2]!);
    await put(cluster, 'kept', 'new');
    await put(cluster, 'later', 'gone with the restore');
    const { status, text } = await restore(cluster, saved);
    expect(text).toContain('"sealed":false');
    expect(status).toBe(200);
    expect(await readFromAllNodes('kept')).toEqual(['old', 'old', 'old']);
    expect(await readFromAllNodes('later')).toEqual([undefined, undefined, undefined]);
    await put(cluster, 'after', '1');
    await put(cluster, 'kept', 'newer');
    expect(await readFromAllNodes('after')).toEqual(['1', '1', '1']);
    expect(await readFromAllNodes('kept')).toEqual(['newer', 'newer', 'newer']);
  });

  test('treats limited-use and wrapping tokens as spent after a restore', async () => {
    const leader = await cluster.waitForLeader();
    const createToken = async (input: object): Promise<string> => {
      const { body } = await leader.call('POST', 'auth/token/create', { body: { policies: ['default'], ...input } });
      return (body as { auth: { client_token: string } }).auth.client_token;
    };
    const twoUseToken = await createToken({ num_uses: 2 });
    const unlimitedToken = await createToken({});
    const wrap = { 'X-Vault-Wrap-TTL': '5m' };
    const { body } = await callWithToken(cluster.rootToken, {
      method: 'GET',
      path: 'secret/data/kept',
      headers: wrap,
    });
    const { token: wrapping } = (body as { wrap_info: { token: string } }).wrap_info;
    const unwrap = { method: 'POST', path: 'sys/wrapping/unwrap' };
    const lookup = { method: 'GET', path: 'auth/token/lookup-self' };
    const before = await save(cluster, leader);
    expect((await callWithToken(wrapping, unwrap)).status).toBe(200);
    for (const status of [200, 200, 403]) expect((await callWithToken(twoUseToken, lookup)).status).toBe(status);
    expect((await restore(cluster, before)).status).toBe(200);
    for (const node of cluster.nodes) {
      expect((await callWithToken(wrapping, { ...unwrap, node })).status).toBe(400);
      expect((await callWithToken(twoUseToken, { ...lookup, node })).status).toBe(403);
      expect((await callWithToken(unlimitedToken, { ...lookup, node })).status).toBe(200);
    }
    expect((await callWithToken(await createToken({ num_uses: 1 }), lookup)).status).toBe(200);
  });

  test('catches up a node that was down during a restore', async () => {
    const leader = await cluster.waitForLeader();
    const down = cluster.nodes.find((node) => node !== leader)!;
    await down.process.kill();
    await put(cluster, 'while-down', 'gone');
    expect((await restore(cluster, saved)).status).toBe(200);
    await put(cluster, 'since', 'there');
    await down.open();
    await down.waitUntilReady();
    expect(await readFromAllNodes('while-down')).toEqual([undefined, undefined, undefined]);
    expect(await readFromAllNodes('since')).toEqual(['there', 'there', 'there']);
    expect(await readFromAllNodes('kept')).toEqual(['old', 'old', 'old']);
  });

  test('restores on all nodes or none if the leader dies during a restore', async () => {
    const leader = await cluster.waitForLeader();
    const file = await save(cluster, leader);
    await put(cluster, 'kept', 'before the restore');
    const other = cluster.nodes.find((node) => node !== leader)!;
    const earlier = listRestoreFiles(other);
    const restoring = restore(cluster, file).then(
      ({ status }) => status,
      () => undefined,
    );
    // Kill the leader as soon as a follower has received the snapshot file. At that point, the leader is about to
    // propose the restore.
    await expect
      .poll(() => listRestoreFiles(other).some((name) => !earlier.includes(name)), { interval: 1 })
      .toBe(true);
    await leader.process.kill();
    const status = await restoring;
    await leader.open();
    await Promise.all(cluster.nodes.map((node) => node.waitUntilReady()));
    const values = await readFromAllNodes('kept');
    expect(new Set(values).size).toBe(1);
    expect(status === 200 ? ['old'] : ['old', 'before the restore']).toContain(values[0]);
    await put(cluster, 'since', 'there');
  });

  test('keeps the restored state after all nodes are killed and restarted', async () => {
    await Promise.all(cluster.nodes.map((node) => node.process.kill()));
    await cluster.open();
    await Promise.all(cluster.nodes.map((node) => node.waitUntilReady()));
    expect(await readFromAllNodes('since')).toEqual(['there', 'there', 'there']);
    expect(new Set(await readFromAllNodes('kept')).size).toBe(1);
  });
});

test("another cluster's snapshot requires force, and unseals with its original seal", async () => {
  await put(cluster, 'moved', 'along');
  const file = await save(cluster, await cluster.waitForLeader());
  await using other = await TestCluster.start({ hasTls: true, hasKv: true, isInProcess: true });
  await put(other, 'own', 'of the other');
  const refused = await restore(other, file);
  expect([refused.status, refused.text]).toEqual([400, expect.stringMatching(/restore it by force/)]);
  const unopened = await restore(other, file, true);
  expect([unopened.status, unopened.text]).toEqual([
    400,
    expect.stringMatching(/seals that this node can't open \(static\)/),
  ]);
  expect(await readValue(other.nodes[0]!, 'own')).toBe('of the other');

  // Give the new cluster the same seal key, as if both used one KMS key.
  await using destination = await TestCluster.create({ hasTls: true, hasKv: true, isInProcess: true });
  copyFileSync(join(cluster.directory, 'seal.key'), join(destination.directory, 'seal.key'));
  await destination.start();
  const accepted = await restore(destination, file, true);
  expect([accepted.status, accepted.text]).toEqual([200, expect.stringMatching(/"sealed":false/)]);
  // The restore replaced the destination's root token with that of the source cluster.
  const [node] = destination.nodes;
  await expect
    .poll(() => exchange(cluster, node!, { method: 'GET', path: 'secret/data/moved' }, destination.caFile))
    .toMatchObject({ status: 200 });
  expect((await node!.call('GET', 'secret/data/own')).status).toBe(403);
});
