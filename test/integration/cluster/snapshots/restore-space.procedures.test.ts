import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestResponse } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';

// Tests restores on three nodes whose free disk space is simulated.
const ampleBytes = 2 ** 40;
let cluster: TestCluster;
let file: Buffer;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, isInProcess: true });
  await (await cluster.waitForLeader()).call('POST', 'sys/mounts/secret', { body: { type: 'kv' } });
  await write('saved');
  file = (await callSnapshot('GET')).bytes;
});
afterAll(() => cluster.close());

async function findFollower(): Promise<TestNode> {
  const leader = await cluster.waitForLeader();
  return cluster.nodes.find((node) => node !== leader)!;
}

async function callSnapshot(method: string, body?: Buffer): Promise<TestResponse> {
  const leader = await cluster.waitForLeader();
  return await leader.call(method, 'sys/storage/raft/snapshot', { body });
}

async function write(value: string): Promise<void> {
  expect((await (await cluster.waitForLeader()).call('POST', 'secret/a', { body: { value } })).status).toBe(204);
}

const read = async (node: TestNode): Promise<unknown> => (await node.call('GET', 'secret/a')).body['data'];
const listFiles = (node: TestNode): readonly string[] => readdirSync(join(node.config.dataDirectory, 'restores'));

/** Leaves a node enough space for client writes, and none for bulk writers. */
async function fillDisk(node: TestNode): Promise<void> {
  const from = node.logged.length;
  node.freeBytes = node.config.disk.stopFreeBytes + 1;
  await waitUntil(async () => node.logged.includes('"event":"disk-space","disk":"low"', from));
}

async function freeDisk(node: TestNode): Promise<void> {
  const from = node.logged.length;
  node.freeBytes = ampleBytes;
  await waitUntil(async () => node.logged.includes('"event":"disk-space","disk":"ok"', from));
}

test.each([
  ['the leader', () => cluster.waitForLeader(), () => /^not enough disk space for .* enlarge the volume/],
  ['one follower', findFollower, (name: string) => new RegExp(`^node ${name}: not enough disk .*nothing was changed$`)],
])('refuses a restore if %s lacks space, and keeps serving', async (what, find, message) => {
  const short = await find();
  await fillDisk(short);
  await write(what);
  const response = await callSnapshot('POST', file);
  const errors = [expect.stringMatching(message(short.name))];
  expect([response.status, response.body]).toEqual([507, { errors }]);
  for (const node of cluster.nodes) expect([await read(node), listFiles(node)]).toEqual([{ value: what }, []]);
  await write('afterwards');
  await freeDisk(short);
});

test("a node that missed a restore fetches a peer's state if the others deleted the file to make room", async () => {
  const down = await findFollower();
  await down.stop();
  expect((await callSnapshot('POST', file)).status).toBe(200);
  const leader = await cluster.waitForLeader();
  const follower = cluster.nodes.find((node) => node !== leader && node !== down)!;
  expect(await read(follower)).toEqual({ value: 'saved' });
  const other = (await callSnapshot('GET')).bytes;
  for (const node of [follower, leader]) {
    expect(listFiles(node)).toHaveLength(1);
    await fillDisk(node);
    expect((await callSnapshot('POST', other)).status).toBe(507);
    expect(listFiles(node)).toEqual([]);
    await freeDisk(node);
  }
  await down.open();
  await expect.poll(() => read(down)).toEqual({ value: 'saved' });
  expect(down.logged).toContain('whose file no peer supplies');
});
