// One binary serves two mounts. Whatever it does for one, the other mount, the built-in engines and the nodes carry on.
import { join } from 'node:path';
import { type ScriptReply, type ScriptStep, writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';

const folder = createTemporaryFolder('lockstep-misbehaving-');
const plugin = writeScriptedPlugin(join(folder.path, 'scripted'), join(folder.path, 'state'));
let cluster: TestCluster;
let leader: TestNode;
let follower: TestNode;
let bystanderPid: unknown;
let mountCount = 0;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasKv: true, settings: { plugin_directory: folder.path } });
  leader = await cluster.waitForLeader();
  follower = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  await leader.data('PUT', 'sys/plugins/catalog/secret/scripted', { command: 'scripted', sha256: plugin.file.sha256 });
  await leader.data('POST', 'sys/mounts/bystander', { type: 'scripted' });
  bystanderPid = (await follower.data('GET', 'bystander/echo'))['pid'];
});
afterEach(expectOthersToWork);
afterAll(async () => {
  await cluster.close();
  folder.remove();
});

async function expectOthersToWork(): Promise<void> {
  await follower.data('POST', 'secret/data/a', { data: { b: 'c' } });
  await follower.data('POST', 'bystander/data/a', { b: 'c' });
  expect(await follower.data('GET', 'bystander/echo')).toMatchObject({ pid: bystanderPid });
  expect(cluster.nodes.flatMap(({ exits }) => exits)).toEqual([]);
}

/** Enables a new mount, and returns its path. */
async function mount(): Promise<string> {
  mountCount += 1;
  await leader.data('POST', `sys/mounts/odd-${mountCount}`, { type: 'scripted' });
  await follower.data('POST', `odd-${mountCount}/data/kept`, { b: 'c' });
  return `odd-${mountCount}`;
}

const run = (path: string, ...steps: readonly ScriptStep[]): ReturnType<TestNode['call']> =>
  follower.call('POST', `${path}/script`, { body: { steps } });

async function expectRecovery(path: string): Promise<void> {
  await expect.poll(async () => (await follower.call('GET', `${path}/data/kept`)).body['data']).toEqual({ b: 'c' });
}

test('restarts a plugin that crashes, and reveals nothing that it printed', async () => {
  const path = await mount();
  const { status, text } = await run(path, { do: 'crash', key: 'cannot bind with hunter2' });
  expect([status, text]).toEqual([409, expect.stringContaining('exited (exit code 2)')]);
  await expectRecovery(path);
  const state = (await leader.call('GET', 'sys/plugins/status')).text;
  expect([text, state, ...cluster.nodes.map(({ logged }) => logged)].join()).not.toContain('hunter2');
});

test('backs off while a plugin fails at every start, and logs none of its errors', async () => {
  const path = await mount();
  const allowSetup = plugin.failAt('setup');
  await run(path, { do: 'crash' });
  await expect.poll(async () => (await leader.call('GET', 'sys/plugins/status')).text).toContain('failed at setup');
  expect((await follower.call('GET', `${path}/data/kept`)).status).toBe(503);
  await expectOthersToWork();
  allowSetup();
  await expectRecovery(path);
  expect(cluster.nodes.map(({ logged }) => logged).join()).not.toContain('failed at setup');
});

test('times out requests that hang, and replaces a process that is stuck', async () => {
  const hanging = await mount();
  const stuck = await mount();
  const countPoints = (): number => plugin.listEvents().filter(({ point }) => point === 'hanging').length;
  const point = { do: 'point', key: 'hanging' } as const;
  const requests = [run(stuck, point, { do: 'spin' })];
  await expect.poll(countPoints).toBe(1);
  for (let count = 0; count < 100; count++) requests.push(run(hanging, point, { do: 'hang' }));
  await expect.poll(countPoints).toBeGreaterThan(5);
  await expectOthersToWork();
  for (const { status, text } of await Promise.all(requests)) expect([409, 503, 504], text).toContain(status);
  await expectRecovery(hanging);
  await expectRecovery(stuck);
});

test('serves other mounts while a plugin floods its storage', async () => {
  const path = await mount();
  const flood = async (): Promise<void> => {
    const { body, text } = await run(path, { do: 'flood', count: 200, bytes: 8_192 });
    expect(body['data'], text).toEqual({ results: [{ stored: expect.any(Number), failed: expect.any(Number) }] });
  };
  await flood();
  const served = new AbortController();
  const floodUntilServed = async (): Promise<void> => {
    while (!served.signal.aborted) await flood();
  };
  await Promise.all([floodUntilServed(), expectOthersToWork().finally(() => served.abort())]);
  await expectRecovery(path);
  await follower.data('DELETE', `sys/mounts/${path}`);
});

test("keeps a plugin out of another mount's storage", async () => {
  const { body } = await run(
    await mount(),
    { do: 'get', key: 'data/a' },
    { do: 'list', key: '' },
    { do: 'list', key: '../' },
  );
  expect(body['data']).toEqual({ results: [null, ['data/'], { error: expect.stringContaining('..') }] });
});

describe('a response', () => {
  let path: string;
  beforeAll(async () => {
    path = await mount();
  });

  test.each<[string, ScriptReply]>([
    ['is not protobuf', { hex: 'ffffff' }],
    ['has 50 MB', { data: 'x', repeat: 5e7 }],
    ['is not JSON', { data: '{' }],
    ['nests a million levels deep', { data: '[', repeat: 1e6 }],
    ['splits a header', { headers: { 'X-A': 'a\r\nSet-Cookie: b' } }],
    ['switches protocols', { data: '{"http_status_code":101}' }],
    ['has an error with status 200', { error: { type: 3, text: 'fine', status: 200 } }],
    ['logs in on a secrets mount', { policies: ['root'] }],
  ])('that %s fails its request only', async (_name, reply) => {
    const { status, body, text } = await follower.call('POST', `${path}/script`, { body: { reply } });
    expect(status, text).toBeGreaterThanOrEqual(400);
    expect(body['auth']).toBeUndefined();
    expect(await follower.data('GET', `${path}/data/kept`)).toEqual({ b: 'c' });
  });
});
