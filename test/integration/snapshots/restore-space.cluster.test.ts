import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '../../support/cluster/ports.ts';
import { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';

// Tests restores on three nodes whose free disk space is simulated.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-restore-space-'));
const timeoutMs = 180_000;
const ampleBytes = 2 ** 40;
let nodes: readonly TestNode[] = [];
let file: Buffer;

beforeAll(async () => {
  const cluster = await openClusterFiles({ directory, nodes: 3, basePort: nextBasePort(), plainHttp: true });
  nodes = cluster.nodes.map((files) => new TestNode({ ...cluster, nodes: [files] }, {}));
  for (const node of nodes) await node.open();
  const { body } = await (await findLeader()).call('PUT', 'sys/init', { body: {} });
  for (const node of nodes) node.rootToken = String(body['root_token']);
  for (const node of nodes) await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
  await (await findLeader()).call('POST', 'sys/mounts/secret', { body: { type: 'kv' } });
  await write('saved');
  file = Buffer.from(await (await callSnapshot('GET')).arrayBuffer());
}, timeoutMs);
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(directory, { recursive: true });
});

async function findLeader(): Promise<TestNode> {
  let leader: TestNode | undefined;
  await waitUntil(async () => {
    const replies = await Promise.all(nodes.map((node) => node.call('GET', 'sys/leader').catch(() => undefined)));
    leader = nodes[replies.findIndex((reply) => reply?.body['is_self'] === true)];
    return leader !== undefined;
  });
  return leader!;
}

async function findFollower(): Promise<TestNode> {
  const leader = await findLeader();
  return nodes.find((node) => node !== leader)!;
}

async function callSnapshot(method: string, body?: Buffer): Promise<Response> {
  const { files, rootToken } = await findLeader();
  const init = { method, headers: { 'X-Vault-Token': rootToken }, ...(body && { body }) };
  return await fetch(`${files.http}/v1/sys/storage/raft/snapshot`, init);
}

async function write(value: string): Promise<void> {
  expect((await (await findLeader()).call('POST', 'secret/a', { body: { value } })).status).toBe(204);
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
  ['the leader', findLeader, () => /^not enough disk space for .* enlarge the volume/],
  ['one follower', findFollower, (name: string) => new RegExp(`^node ${name}: not enough disk .*nothing was changed$`)],
])(
  'refuses a restore if %s lacks space, and keeps serving',
  async (what, find, message) => {
    const short = await find();
    await fillDisk(short);
    await write(what);
    const response = await callSnapshot('POST', file);
    const errors = [expect.stringMatching(message(short.name))];
    expect([response.status, await response.json()]).toEqual([507, { errors }]);
    for (const node of nodes) expect([await read(node), listFiles(node)]).toEqual([{ value: what }, []]);
    await write('afterwards');
    await freeDisk(short);
  },
  timeoutMs,
);

test(
  "a node that missed a restore fetches a peer's state if the others deleted the file to make room",
  async () => {
    const down = await findFollower();
    await down.stop();
    expect((await callSnapshot('POST', file)).status).toBe(200);
    const leader = await findLeader();
    const follower = nodes.find((node) => node !== leader && node !== down)!;
    expect(await read(follower)).toEqual({ value: 'saved' });
    const other = Buffer.from(await (await callSnapshot('GET')).arrayBuffer());
    for (const node of [follower, leader]) {
      expect(listFiles(node)).toHaveLength(1);
      await fillDisk(node);
      expect((await callSnapshot('POST', other)).status).toBe(507);
      expect(listFiles(node)).toEqual([]);
      await freeDisk(node);
    }
    await down.open();
    await expect.poll(() => read(down), { timeout: timeoutMs }).toEqual({ value: 'saved' });
    expect(down.logged).toContain('whose file no peer supplies');
  },
  timeoutMs,
);
