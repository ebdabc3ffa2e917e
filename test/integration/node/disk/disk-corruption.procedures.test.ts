import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { StateDatabase } from '@lockstep/storage/state-database';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { recordFigure } from '../../../support/figures.ts';

// Tests that a three-node cluster stays available, and that nodes repair themselves, when disks stall or lose data.
const hook = join(import.meta.dirname, 'hanging-disk.fixture.ts');
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasKv: true, nodeArguments: ['--import', hook] });
});
afterAll(() => cluster.close());

const nodeDirectory = (node: TestNode): string => dirname(node.configFile);
const readLog = (node: TestNode): string => readFileSync(node.logFile, 'utf8');
const others = (node: TestNode): readonly TestNode[] => cluster.nodes.filter((other) => other !== node);
const other = (node: TestNode): TestNode => others(node)[0] ?? expect.unreachable();

let count = 0;
async function write(node: TestNode): Promise<string> {
  const value = `value-${++count}`;
  await waitUntil(
    async () => (await node.call('POST', 'secret/data/disks', { body: { data: { value } } })).status === 200,
  );
  return value;
}

async function read(node: TestNode): Promise<unknown> {
  const { status, body } = await node.call('GET', 'secret/data/disks');
  if (status !== 200) return status;
  const { data } = body as { data: { data: { value: unknown } } };
  return data.data.value;
}

async function readMetric(node: TestNode, name: string): Promise<number> {
  const { text } = await node.call('GET', 'sys/metrics');
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}

/** Upper bound of the randomized election timeout. */
const electionMs = 2 * defaultRaftTimings.tickMs * defaultRaftTimings.electionTicks;

test('replaces a leader with a stalled disk, and the node recovers', async () => {
  const leader = await cluster.waitForLeader();
  await write(leader);
  const since = performance.now();
  writeFileSync(join(nodeDirectory(leader), 'HANG'), '');
  // Start a write, because a node detects a stalled disk only while it is writing.
  const written = leader.call('POST', 'secret/data/hung', { body: { data: { value: 'hung' } } }).catch(() => undefined);
  await waitUntil(async () => {
    const now = await cluster.findLeader();
    return now !== undefined && now !== leader;
  });
  const elapsedMs = performance.now() - since;
  recordFigure('replacement of a leader with a stalled disk (election timeouts)', elapsedMs / electionMs);
  expect(readLog(leader)).toContain('"event":"disk-stalled"');
  const value = await write(other(leader));
  rmSync(join(nodeDirectory(leader), 'HANG'));
  await waitUntil(async () => (await read(leader)) === value);
  await waitUntil(() => Promise.resolve(readLog(leader).includes('"event":"disk-recovered"')));
  // A write sent during the stall must be readable if it was acknowledged.
  const outcome = await written;
  const found = await other(leader).call('GET', 'secret/data/hung');
  if (outcome?.status === 200) expect(found.status).toBe(200);
  expect(await readMetric(leader, 'lockstep_log_disk_stalls_total')).toBeGreaterThan(0);
});

/**
 * Stops a node, modifies its data directory and restarts it. Returns the new log output once the node has refetched its
 * state.
 */
async function restartWithDiskChange(node: TestNode, disk: (data: string) => Promise<void>): Promise<string> {
  const before = readLog(node).length;
  await node.process.stop();
  await disk(join(nodeDirectory(node), 'data'));
  await node.open();
  await waitUntil(async () => (await readMetric(node, 'lockstep_state_refetched_total').catch(() => 0)) === 1);
  await node.waitUntilReady();
  return readLog(node).slice(before);
}

function currentStatePath(data: string): string {
  return join(data, 'state', readFileSync(join(data, 'state', 'current'), 'utf8').trim());
}

test('detects a corrupt value on read and refetches the state from a peer', async () => {
  const node = other(await cluster.waitForLeader());
  const value = await write(node);
  const reading = { until: false };
  const flip = async (data: string): Promise<void> => {
    const database = new StateDatabase(currentStatePath(data));
    let changed = 0;
    for (const key of await database.listKeys({ prefix: 's/', limit: 100_000 })) {
      const stored = database.get(key) ?? new Uint8Array(0);
      if (!key.includes('disks') || stored.length <= 8) continue;
      await database.write([[key, Uint8Array.from(stored).with(-1, (stored.at(-1) ?? 0) ^ 1)]]);
      changed++;
    }
    await database.close();
    expect(changed).toBeGreaterThan(0);
    reading.until = true;
  };
  const responses = new Set<unknown>();
  const watching = waitUntil(async () => {
    if (!reading.until) return false;
    const response = await read(node).catch(() => 'none');
    responses.add(response);
    return response === value;
  });
  const lines = await restartWithDiskChange(node, flip);
  await watching;
  expect(lines).toMatch(/"event":"state-corrupt","reason":"a stored value failed its integrity check"/);
  expect(lines).toContain('"event":"state-refetched"');
  // A read may fail, but must never return a wrong value.
  for (const response of responses) expect(['none', 500, 501, 503, value]).toContain(response);
  const next = await write(node);
  for (const any of cluster.nodes) expect(await read(any)).toBe(next);
});

test('refetches a missing state if the log is intact', async () => {
  const node = other(await cluster.waitForLeader());
  const value = await write(node);
  const lines = await restartWithDiskChange(node, async (data) => rmSync(join(data, 'state'), { recursive: true }));
  expect(lines).toMatch(/"event":"state-corrupt","reason":"the state is missing/);
  expect(await read(node)).toBe(value);
});

test('refetches a state that is older than the first log entry', async () => {
  const node = other(await cluster.waitForLeader());
  await write(node);
  const older = join(cluster.directory, 'older-state');
  await node.process.stop();
  cpSync(join(nodeDirectory(node), 'data', 'state'), older, { recursive: true });
  await node.open();
  await node.waitUntilReady();
  const value = await write(node);
  await waitUntil(async () => (await read(node)) === value);
  expect((await node.call('POST', 'sys/storage/raft/compact', { body: {} })).status).toBeLessThan(300);
  const lines = await restartWithDiskChange(node, async (data) => {
    rmSync(join(data, 'state'), { recursive: true });
    cpSync(older, join(data, 'state'), { recursive: true });
  });
  expect(lines).toMatch(/"event":"state-corrupt","reason":"it ends at entry \d+, but the log begins after \d+"/);
  expect(await read(node)).toBe(value);
});
