import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { isObject } from '@lockstep/contract/fields';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DevCluster, type DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { nextBasePort } from '@lockstep/dev-cluster/free-ports';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';

// Tests a rolling upgrade to a build that supports a newer fact version. The tests share state and run in order.
const lockstep = fileURLToPath(new URL('../../../scripts/lockstep', import.meta.url));
const newer = ['--import', join(import.meta.dirname, 'newer-build.fixture.ts')];
/** Generous timeout, because cold starts and elections can take minutes on a busy machine. */
const timeoutMs = 300_000;
const directory = mkdtempSync(join(tmpdir(), 'lockstep-two-builds-'));
let cluster: DevCluster;

beforeAll(async () => {
  const choice = { directory, nodes: 3, basePort: nextBasePort(), plainHttp: true };
  cluster = await DevCluster.start(choice, { report: () => undefined });
}, timeoutMs);
afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
}, timeoutMs);

const nodeAt = (index: number): DevNode => cluster.nodes[index] ?? expect.unreachable();

async function restart(node: DevNode, nodeArguments: readonly string[]): Promise<void> {
  await node.process.stop();
  node.process.start({ nodeArguments });
  await cluster.waitUntilReady(node);
}

async function runUpgradeCommand(verb: string): Promise<string> {
  const env = { ...process.env, LOCKSTEP_ADDR: nodeAt(0).http, LOCKSTEP_TOKEN: cluster.rootToken };
  const child = spawn(lockstep, ['upgrade', verb], { env });
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return out + err;
}

/** Polls until the upgrade status reports the given blocker. Members report their versions once per second. */
async function waitForBlocker(blocker: string): Promise<void> {
  const deadline = performance.now() + timeoutMs / 3;
  for (;;) {
    const { data } = (await cluster.call(nodeAt(0), 'GET', 'sys/cluster/upgrade')).body;
    if (isObject(data) && data['next_fact_version'] === newestFactVersion + 1 && data['blocked_reason'] === blocker)
      return;
    if (performance.now() > deadline) throw new Error(`timed out waiting for upgrade blocker: ${blocker}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function readOrWriteWord(node: DevNode, value?: string): Promise<unknown> {
  if (value !== undefined) return (await cluster.call(node, 'POST', 'tomorrow/word', { word: value })).status;
  return (await cluster.call(node, 'GET', 'tomorrow/word')).body['data'];
}

test('new features stay disabled and a downgrade works until every node is upgraded', {
  timeout: timeoutMs,
}, async () => {
  await restart(nodeAt(0), newer);
  await restart(nodeAt(1), newer);
  const blocker = `node node-3 runs 0.1.0, which supports fact version ${newestFactVersion}: update it`;
  await waitForBlocker(blocker);
  expect(await runUpgradeCommand('status')).toContain(blocker);
  expect(await runUpgradeCommand('finish')).toContain(blocker);
  const enabled = await cluster.call(nodeAt(0), 'POST', 'sys/mounts/tomorrow', { type: 'tomorrow' });
  expect([enabled.status, enabled.text]).toEqual([400, expect.stringContaining('lockstep upgrade finish')]);
  await restart(nodeAt(1), []);
  const written = await cluster.call(nodeAt(1), 'POST', 'secret/data/meanwhile', { data: { a: 1 } });
  expect(written.status).toBe(200);
});

test('the new engine works on every node after the upgrade is finished', { timeout: timeoutMs }, async () => {
  await restart(nodeAt(1), newer);
  await restart(nodeAt(2), newer);
  await waitForBlocker('');
  expect(await runUpgradeCommand('status')).toContain('Until then you can downgrade');
  expect(await runUpgradeCommand('finish')).toContain(
    `uses fact version ${newestFactVersion + 1}. No upgrade is pending`,
  );
  const enabled = await cluster.call(nodeAt(0), 'POST', 'sys/mounts/tomorrow', { type: 'tomorrow' });
  expect([enabled.status, enabled.text]).toEqual([204, '']);
  expect(await readOrWriteWord(nodeAt(1), 'hello')).toBe(204);
  expect(await readOrWriteWord(nodeAt(2))).toEqual({ word: 'hello' });
});

test('the old build exits with instructions, and the new build keeps working', { timeout: timeoutMs }, async () => {
  const node = nodeAt(2);
  await node.process.stop();
  const ended = new Promise((resolve) => node.process.onUnexpectedExit(resolve));
  node.process.start();
  expect(await ended).toBe(exitCodeOutdatedBuild);
  expect(readFileSync(node.logFile, 'utf8')).toMatch(/too old for its cluster\. nothing is lost: install the build/);
  expect(await readOrWriteWord(nodeAt(0), 'again')).toBe(204);
  node.process.start({ nodeArguments: newer });
  await cluster.waitUntilReady(node);
  expect(await readOrWriteWord(node)).toEqual({ word: 'again' });
});
