import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { version } from '@lockstep/server/version';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';

// Tests a rolling upgrade to a build that supports a newer fact version. The tests share state and run in order.
const lockstep = fileURLToPath(new URL('../../../../scripts/lockstep', import.meta.url));
const newer = ['--import', join(import.meta.dirname, 'newer-build.fixture.ts')];
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasKv: true });
});
afterAll(() => cluster.close());

const nodeAt = (index: number): TestNode => cluster.nodes[index] ?? expect.unreachable();

async function restart(node: TestNode, nodeArguments: readonly string[]): Promise<void> {
  await node.process.stop();
  await node.open({ nodeArguments });
  await node.waitUntilReady();
}

async function runUpgradeCommand(verb: string): Promise<string> {
  const env = { ...process.env, LOCKSTEP_ADDR: nodeAt(0).http, LOCKSTEP_TOKEN: cluster.rootToken };
  const child = spawn(lockstep, ['upgrade', verb], { env });
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return out + err;
}

/** Polls until the upgrade status reports the given blocker. Members report their versions once per second. */
async function waitForBlocker(blocker: string): Promise<void> {
  await expect
    .poll(async () => (await nodeAt(0).call('GET', 'sys/cluster/upgrade')).body['data'])
    .toMatchObject({ next_fact_version: newestFactVersion + 1, blocked_reason: blocker });
}

async function readOrWriteWord(node: TestNode, value?: string): Promise<unknown> {
  if (value !== undefined) return (await node.call('POST', 'tomorrow/word', { body: { word: value } })).status;
  return (await node.call('GET', 'tomorrow/word')).body['data'];
}

test('new features stay disabled and a downgrade works until every node is upgraded', async () => {
  await restart(nodeAt(0), newer);
  await restart(nodeAt(1), newer);
  const blocker = `node node-3 runs ${version}, which supports fact version ${newestFactVersion}: update it`;
  await waitForBlocker(blocker);
  expect(await runUpgradeCommand('status')).toContain(blocker);
  expect(await runUpgradeCommand('finish')).toContain(blocker);
  const enabled = await nodeAt(0).call('POST', 'sys/mounts/tomorrow', { body: { type: 'tomorrow' } });
  expect([enabled.status, enabled.text]).toEqual([400, expect.stringContaining('lockstep upgrade finish')]);
  await restart(nodeAt(1), []);
  const written = await nodeAt(1).call('POST', 'secret/data/meanwhile', { body: { data: { a: 1 } } });
  expect(written.status).toBe(200);
});

test('the new engine works on every node after the upgrade is finished', async () => {
  await restart(nodeAt(1), newer);
  await restart(nodeAt(2), newer);
  await waitForBlocker('');
  const dryRun = await nodeAt(0).data('POST', 'sys/cluster/upgrade', { dry_run: true });
  expect(dryRun).toMatchObject({ fact_version: newestFactVersion, can_finish: true });
  expect(await runUpgradeCommand('status')).toContain('Until then you can downgrade');
  // The command is idempotent.
  for (let count = 0; count < 2; count++)
    expect(await runUpgradeCommand('finish')).toContain(
      `uses fact version ${newestFactVersion + 1}. No upgrade is pending`,
    );
  const enabled = await nodeAt(0).call('POST', 'sys/mounts/tomorrow', { body: { type: 'tomorrow' } });
  expect([enabled.status, enabled.text]).toEqual([204, '']);
  expect(await readOrWriteWord(nodeAt(1), 'hello')).toBe(204);
  expect(await readOrWriteWord(nodeAt(2))).toEqual({ word: 'hello' });
});

test('the old build exits with instructions, and the new build keeps working', async () => {
  const node = nodeAt(2);
  await node.process.stop();
  const ended = new Promise((resolve) => node.process.onUnexpectedExit(resolve));
  await node.open();
  expect(await ended).toBe(exitCodeOutdatedBuild);
  expect(readFileSync(node.logFile, 'utf8')).toMatch(/too old for its cluster; nothing is lost: install the build/);
  expect(await readOrWriteWord(nodeAt(0), 'again')).toBe(204);
  await node.open({ nodeArguments: newer });
  await node.waitUntilReady();
  expect(await readOrWriteWord(node)).toEqual({ word: 'again' });
});
