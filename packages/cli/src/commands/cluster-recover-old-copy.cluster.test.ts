import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, type DevNodeFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '@lockstep/test/support/cluster/ports';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';
import { readConfig } from '@lockstep/server/node/config';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { run } from '../program.ts';

// Tests `cluster recover` on an old copy of a disk that can unseal itself. The tests share state and run in order.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-old-copy-'));
const copy = join(directory, 'copy');
/** Generous timeout for cold starts and elections on a busy machine. */
const timeout = 120_000;
const confirm = '-yes-lose-unreplicated-writes';
let cluster: ClusterFiles;
let nodes: readonly Node[];
let token = '';

interface Node extends DevNodeFiles {
  readonly process: NodeProcess;
  readonly data: string;
}

const nodeAt = (index: number): Node => nodes[index] ?? expect.unreachable();

function call({ http }: Node, method: string, path: string, body?: AdminResponse['body']): Promise<AdminResponse> {
  return sendAdminRequest({ address: http, caFile: cluster.caFile, method, path, token, ...(body && { body }) });
}

async function waitForStatus(status: number, ...request: Parameters<typeof call>): Promise<void> {
  await vi.waitFor(async () => expect((await call(...request)).status).toBe(status), { timeout: timeout / 2 });
}

async function recover(...args: readonly string[]): Promise<{ readonly code: number; readonly errors: string }> {
  let errors = '';
  const code = await run(['cluster', 'recover', ...args], {
    print: () => undefined,
    printError: (text) => (errors += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: {},
    homeDirectory: directory,
  });
  return { code, errors };
}

/** Counts the streams whose last logged event is a connection. A node has two for each peer. */
function countPeerStreams({ logFile }: Node): number {
  const lines = readFileSync(logFile, 'utf8').match(/^.*"peer-(dis)?connected".*$/gm) ?? [];
  const events = lines.map((line) => JSON.parse(line));
  const latest = new Map(events.map(({ peer, direction, event }) => [`${peer} ${direction}`, event]));
  return [...latest.values()].filter((event) => event === 'peer-connected').length;
}

const refusal = (text: string): unknown => ({ code: 1, errors: expect.stringContaining(text) });

beforeAll(async () => {
  cluster = await openClusterFiles({ directory, nodes: 3, basePort: nextBasePort(), plainHttp: false });
  nodes = cluster.nodes.map((files) => ({
    ...files,
    process: new NodeProcess(files),
    data: readConfig(files.configFile).dataDirectory,
  }));
  for (const node of nodes) await node.open();
  const initialize = async (): Promise<unknown> => {
    const { body } = await call(nodeAt(1), 'PUT', 'sys/init', { recovery_shares: 1, recovery_threshold: 1 });
    if (typeof body['root_token'] === 'string') token = body['root_token'];
    return body;
  };
  await vi.waitFor(async () => expect(await initialize()).toHaveProperty('root_token'), { timeout: timeout / 2 });
  await waitForStatus(204, nodeAt(0), 'POST', 'sys/mounts/kv', { type: 'kv' });
  await nodeAt(0).process.stop();
  cpSync(nodeAt(0).data, copy, { recursive: true });
  nodeAt(0).process.start();
  await waitForStatus(204, nodeAt(0), 'POST', 'kv/newer', { word: 'plover' });
  await waitForStatus(200, nodeAt(1), 'GET', 'kv/newer');
}, timeout);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.process.kill()));
  rmSync(directory, { recursive: true, force: true });
}, timeout);

test('refuses while the cluster has a leader, and leaves the peer connections alone', { timeout }, async () => {
  const countPeerEvents = (): number[] =>
    nodes.map(({ logFile }) => readFileSync(logFile, 'utf8').split('"peer-').length);
  await waitForStatus(200, nodeAt(2), 'GET', 'kv/newer');
  // The followers may still be reconnecting to each other after the restart.
  await vi.waitFor(() => expect(nodes.map(countPeerStreams)).toEqual([4, 4, 4]), { timeout: timeout / 2 });
  const before = countPeerEvents();
  for (const flag of ['-dry-run', confirm, confirm])
    expect(await recover('--dir', copy, '-allow-fenced', flag)).toEqual(refusal('the cluster has a quorum'));
  expect(countPeerEvents()).toEqual(before);
});

test('fences the majority if it did not answer the probe', { timeout }, async () => {
  await Promise.all(nodes.map((node) => node.process.kill()));
  rmSync(nodeAt(0).data, { recursive: true });
  renameSync(copy, nodeAt(0).data);
  expect(await recover('--config', nodeAt(0).configFile, confirm)).toEqual({ code: 0, errors: '' });
  for (const node of nodes) await node.open();
  for (const node of nodes.slice(1)) await waitForStatus(530, node, 'GET', 'sys/health');
  await waitForStatus(404, nodeAt(0), 'GET', 'kv/newer');
  expect(JSON.stringify((await call(nodeAt(1), 'GET', 'kv/newer')).body)).toContain('keep this directory');
});

test('recovers the newer writes from a fenced node, with a flag', { timeout }, async () => {
  const target = ['--config', nodeAt(1).configFile, '-surviving', nodeAt(2).name, confirm];
  await nodeAt(1).process.stop();
  expect(await recover(...target)).toEqual(refusal('add --allow-fenced'));
  expect(await recover(...target, '-allow-fenced')).toEqual(
    refusal(`${nodeAt(0).http} is the leader. To undo the recovery`),
  );
  await nodeAt(0).process.stop();
  expect(await recover(...target, '-allow-fenced')).toEqual({ code: 0, errors: '' });
  expect(await recover(...target, '-allow-fenced')).toEqual(refusal('no recovery is needed'));
  nodeAt(1).process.start();
  await waitForStatus(200, nodeAt(1), 'GET', 'kv/newer');
  await waitForStatus(204, nodeAt(1), 'POST', 'kv/after', { word: 'plugh' });
});
