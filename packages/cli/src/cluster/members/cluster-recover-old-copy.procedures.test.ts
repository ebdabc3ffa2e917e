import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { JsonFields, TestNode } from '@lockstep/test/support/cluster/test-node';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';

// Tests `cluster recover` on an old copy of a disk that can unseal itself. The tests share state and run in order.
const init = { recovery_shares: 1, recovery_threshold: 1 };
const cluster = await TestCluster.create({ nodes: 3, hasTls: true, isInProcess: true, init });
const { directory, nodes } = cluster;
const copy = join(directory, 'copy');
const confirm = '-yes-lose-unreplicated-writes';
const nodeAt = (index: number): TestNode => cluster.getNode(index);

const waitForStatus = (status: number, node: TestNode, method: string, path: string, body?: JsonFields) =>
  node.until(`${status} from ${path}`, async () => (await node.call(method, path, { body })).status === status);

const recover = (...args: readonly string[]): Promise<CliResult> =>
  runCli(['cluster', 'recover', ...args], createTerminal(directory, {}));

/** Counts the streams whose last logged event is a connection. A node has two for each peer. */
function countPeerStreams({ logged }: TestNode): number {
  const lines = logged.match(/^.*"peer-(dis)?connected".*$/gm) ?? [];
  const events = lines.map((line) => JSON.parse(line));
  const latest = new Map(events.map(({ peer, direction, event }) => [`${peer} ${direction}`, event]));
  return [...latest.values()].filter((event) => event === 'peer-connected').length;
}

const refusal = (text: string): unknown => expect.objectContaining({ code: 1, err: expect.stringContaining(text) });

beforeAll(async () => {
  await cluster.start();
  await waitForStatus(204, nodeAt(0), 'POST', 'sys/mounts/kv', { type: 'kv' });
  await nodeAt(0).stop();
  cpSync(nodeAt(0).dataDirectory, copy, { recursive: true });
  await nodeAt(0).open();
  await waitForStatus(204, nodeAt(0), 'POST', 'kv/newer', { word: 'plover' });
  await waitForStatus(200, nodeAt(1), 'GET', 'kv/newer');
});

afterAll(() => cluster.close());

test('refuses while the cluster has a leader, and leaves the peer connections alone', async () => {
  const countPeerEvents = (): number[] => nodes.map(({ logged }) => logged.split('"peer-').length);
  await waitForStatus(200, nodeAt(2), 'GET', 'kv/newer');
  // The followers may still be reconnecting to each other after the restart.
  await expect.poll(() => nodes.map(countPeerStreams)).toEqual([4, 4, 4]);
  const before = countPeerEvents();
  for (const flag of ['-dry-run', confirm, confirm])
    expect(await recover('--dir', copy, '-allow-fenced', flag)).toEqual(refusal('the cluster has a quorum'));
  expect(countPeerEvents()).toEqual(before);
});

test('fences the majority if it did not answer the probe', async () => {
  await cluster.stop();
  rmSync(nodeAt(0).dataDirectory, { recursive: true });
  renameSync(copy, nodeAt(0).dataDirectory);
  expect(await recover('--config', nodeAt(0).configFile, confirm)).toMatchObject({ code: 0, err: '' });
  await cluster.open();
  for (const node of nodes.slice(1)) await waitForStatus(530, node, 'GET', 'sys/health');
  await waitForStatus(404, nodeAt(0), 'GET', 'kv/newer');
  expect(JSON.stringify((await nodeAt(1).call('GET', 'kv/newer')).body)).toContain('keep this directory');
});

test('recovers the newer writes from a fenced node, with a flag', async () => {
  const target = ['--config', nodeAt(1).configFile, '-surviving', nodeAt(2).name, confirm];
  await nodeAt(1).stop();
  expect(await recover(...target)).toEqual(refusal('add --allow-fenced'));
  expect(await recover(...target, '-allow-fenced')).toEqual(
    refusal(`${nodeAt(0).http} is the leader. To undo the recovery`),
  );
  await nodeAt(0).stop();
  expect(await recover(...target, '-allow-fenced')).toMatchObject({ code: 0, err: '' });
  expect(await recover(...target, '-allow-fenced')).toEqual(refusal('no recovery is needed'));
  await nodeAt(1).open();
  await waitForStatus(200, nodeAt(1), 'GET', 'kv/newer');
  await waitForStatus(204, nodeAt(1), 'POST', 'kv/after', { word: 'plugh' });
});
