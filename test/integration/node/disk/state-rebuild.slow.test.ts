// Tests that the only node of a cluster rebuilds a corrupt state from its Raft log, or says why it cannot.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LogIndex } from '@lockstep/contract/ids';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { startTestNode, TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';

let node: TestNode;

const inData = (...names: readonly string[]): string => join(node.dataDirectory, ...names);
const read = () => node.call('GET', 'secret/data/a');
/** The value is large enough for a blob file. */
const write = (value: string) => node.data('POST', 'secret/data/a', { data: { value, padding: 'x'.repeat(100_000) } });

beforeAll(async () => {
  node = await startTestNode({ hasKv: true });
  await write('old');
  await node.data('POST', 'sys/rotate');
  await write('newest');
  await node.stop();
  cpSync(inData(), inData('..', 'whole'), { recursive: true });
});
beforeEach(async () => {
  await node.stop();
  node.freeBytes = 2 ** 40;
  rmSync(inData(), { recursive: true });
  cpSync(inData('..', 'whole'), inData(), { recursive: true });
});
afterAll(() => node.close());

/** Flips a bit in the last matching file below `state`, and returns its name there and its new content. */
function flipBit(pattern: RegExp, position = 0.75): { readonly name: string; readonly content: Buffer } {
  const names = readdirSync(inData('state'), { recursive: true, encoding: 'utf8' });
  const name = names.toSorted().findLast((one) => pattern.test(one)) ?? expect.unreachable();
  const content = readFileSync(inData('state', name));
  const at = Math.floor(content.length * position);
  content.writeUInt8(content.readUInt8(at) ^ 2, at);
  writeFileSync(inData('state', name), content);
  return { name, content };
}

async function expectNewestValue(): Promise<void> {
  // The first successful read must have it.
  const { body } = await node.until('a read', () => read().then((response) => response.status === 200 && response));
  expect(body).toMatchObject({ data: { data: { value: 'newest' } } });
  await node.until('the end of the rebuild', () => !existsSync(inData('state', 'rebuilding')));
}

async function restoreOwnSnapshot({ client }: TestNode = node): Promise<void> {
  const { bytes } = await client.call('GET', 'sys/storage/raft/snapshot');
  await client.send('POST', 'sys/storage/raft/snapshot', bytes);
}

test.each([
  [/^current$/, 0.75],
  [/CURRENT$/, 0.5],
  [/MANIFEST/, 0.5],
  [/OPTIONS/, 0],
  [/SYNCED$/, 0.75],
  [/\.sst$/, 0.999],
])('rebuilds the state at the start, and keeps the files, after a flipped bit in %s', async (pattern, position) => {
  const { name, content } = flipBit(pattern, position);
  await node.open();
  await expectNewestValue();
  expect(readFileSync(inData('state', 'before-rebuild', name)).equals(content)).toBe(true);
  expect(readdirSync(inData('state', 'before-rebuild', 'state-1')).join()).toContain('.sst');
});

test('rebuilds a missing state', async () => {
  rmSync(inData('state'), { recursive: true });
  await node.open();
  await expectNewestValue();
});

test('restarts to rebuild a state whose corruption a read finds, once the disk has room', async () => {
  flipBit(/\.blob$/);
  await node.start();
  const { length } = node.logged;
  node.freeBytes = 1024;
  await node.until('a full disk', async () => (await node.call('GET', 'sys/health')).body['disk'] === 'exhausted');
  expect((await read()).text).toMatch(/a rebuild from the log needs \d+ MiB of free disk space/);
  expect(node.logged.slice(length)).not.toContain('restart-needed');
  node.freeBytes = 2 ** 40;
  await node.until('its restart', () => node.logged.includes('restart-needed', length));
  await node.stop();
  await node.open();
  await expectNewestValue();
});

test('completes a rebuild that a crash interrupted while it moved the files', async () => {
  writeFileSync(inData('state', 'damaged'), 'a test');
  writeFileSync(inData('state', 'rebuilding'), '');
  mkdirSync(inData('state', 'before-rebuild.part'));
  renameSync(inData('state', 'current'), inData('state', 'before-rebuild.part', 'current'));
  await node.open();
  await expectNewestValue();
  expect(readdirSync(inData('state', 'before-rebuild')).toSorted()).toEqual(['current', 'state-1']);
});

test('keeps the first damaged files if an interrupted rebuild is damaged too', async () => {
  const { name, content } = flipBit(/MANIFEST/);
  await node.open();
  await node.stop();
  writeFileSync(inData('state', 'rebuilding'), '');
  flipBit(/^state-\d+\/CURRENT$/);
  await node.open();
  await expectNewestValue();
  expect(readFileSync(inData('state', 'before-rebuild', name)).equals(content)).toBe(true);
});

test('replays restores and the key rotations between them, with only the last restore file', async () => {
  await node.start();
  await restoreOwnSnapshot();
  const [firstFile = ''] = readdirSync(inData('restores'));
  await node.data('POST', 'sys/rotate');
  await write('restored');
  await restoreOwnSnapshot();
  await write('newest');
  await node.stop();
  rmSync(inData('restores', firstFile), { force: true });
  flipBit(/CURRENT$/);
  renameSync(inData('restores'), inData('..', 'restores'));
  await expect(node.open()).rejects.toThrow(/the file of the last restore is missing/);
  rmSync(inData('restores'), { recursive: true, force: true });
  renameSync(inData('..', 'restores'), inData('restores'));
  await node.open();
  await expectNewestValue();
});

test('takes only the current key shares if they were replaced after a restore', async () => {
  const shares = { secret_shares: 1, secret_threshold: 1 };
  const getKey = ({ keys }: JsonFields): string => String(keys);
  await using cluster = await TestCluster.create({
    isInProcess: true,
    change: (config) => ({ ...config, seals: [] }),
    init: shares,
  });
  const { first } = cluster;
  await first.open();
  await cluster.initialize();
  const oldKey = getKey(first.initResponse);
  await first.data('PUT', 'sys/unseal', { key: oldKey });
  await first.waitUntilServing();
  await restoreOwnSnapshot(first);
  const { nonce } = await first.data('PUT', 'sys/rekey/init', shares);
  const newKey = getKey(await first.data('PUT', 'sys/rekey/update', { nonce, key: oldKey }));
  await first.stop();
  rmSync(join(first.dataDirectory, 'state'), { recursive: true });

  await first.open();
  await first.until('its seal', async () => (await first.data('GET', 'sys/seal-status'))['initialized']);
  expect((await first.call('PUT', 'sys/unseal', { body: { key: oldKey } })).status).toBe(400);
  await first.data('PUT', 'sys/unseal', { key: newKey });
  await first.waitUntilServing();
});

test('continues an interrupted rebuild whose log has a key rotation after a restore', async () => {
  await node.start();
  // A node reads 4 MiB of its log at a time.
  for (let count = 0; count < 40; count++)
    await node.data('POST', 'secret/data/b', { data: { b: 'x'.repeat(500_000) } });
  await restoreOwnSnapshot();
  await node.data('POST', 'sys/rotate');
  await write('newest');
  const { version } = node.server.context.sealController.configuration ?? expect.unreachable();
  await node.stop();
  rmSync(inData('state'), { recursive: true });

  // The node reads its whole log before it is unsealed, as with a slow key service, and stops after some more entries.
  await node.open();
  const { sealController, unsealer, pendingWrites } = node.server.context;
  sealController.sealManually();
  await node.until('the rotation', () => sealController.configuration?.version === version);
  const isApplied = new Promise<void>((resolve) => pendingWrites.whenApplied(LogIndex(10), resolve));
  sealController.allowAutoUnseal();
  unsealer.wake();
  await isApplied;
  sealController.sealManually();
  await node.stop();

  await node.open();
  await expectNewestValue();
});

test('advises a restore, and moves no file, if the log is compacted', async () => {
  flipBit(/\.blob$/);
  await node.start();
  await node.data('POST', 'sys/storage/raft/compact');
  await node.until('the end of the compaction', () => node.server.context.consensus.status().raft.firstIndex > 1);
  const advice = /its log no longer has the oldest entries.*restore the newest snapshot.*loses/;
  expect((await read()).text).toMatch(advice);
  expect((await node.call('GET', 'sys/health')).body['state_remedy']).toMatch(advice);
  await node.stop();
  await expect(node.open()).rejects.toMatchObject({ code: 'corrupt', message: expect.stringMatching(advice) });
  expect(readdirSync(inData('state')).toSorted()).toEqual(['current', 'damaged', 'state-1']);
});
