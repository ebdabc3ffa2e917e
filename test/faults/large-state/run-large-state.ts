import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { recordFigure } from '../../support/figures.ts';
import { pause } from '../../support/wait.ts';
import { TestCluster, type TestClusterOptions } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { WriteWorkload } from '../upgrade/write-load.ts';
import { StepRecorder } from './step-recorder.ts';
import {
  invite,
  MiB,
  printLogTails,
  promote,
  readMetric,
  requireSeededRecords,
  runCli,
  seedCluster,
  type SeededCluster,
  smallClusterSettings,
  startCorrupted,
  waitUntilCaughtUp,
  requireNoExit,
  waitForTransfer,
} from './seeded-cluster.ts';

export interface LargeStateOptions {
  readonly stateBytes: number;
  readonly outageMs: number;
  readonly cache: string | undefined;
  readonly report: (line: string) => void;
}

interface Run extends LargeStateOptions, SeededCluster {
  readonly load: WriteWorkload;
  readonly steps: StepRecorder;
}

interface Backup {
  readonly file: string;
  readonly begunMs: number;
  readonly endedMs: number;
}

const GiB = 1024 * MiB;
/** Pause between the writes of each of six clients. */
const writePauseMs = 20;
const transferPollIntervalMs = 5;

/**
 * Runs every operation that copies the whole state, under load.
 * Throws if a guarantee in test/faults/README.md is violated.
 */
export async function runLargeState(options: LargeStateOptions): Promise<void> {
  const { stateBytes, cache, report } = options;
  await using cluster = await TestCluster.create(buildClusterOptions(stateBytes));
  let load: WriteWorkload | undefined;
  try {
    const seeded = await seedCluster(cluster, { stateBytes, secretBytes: 400 }, cache);
    report(`node-1 has ${seeded.records.count} records, ${Math.round(seeded.records.bytes / MiB)} MiB`);
    for (const name of ['node-2', 'node-3']) await addNode({ ...seeded, report }, name);
    load = new WriteWorkload(cluster.nodes, writePauseMs);
    await load.progress();
    await runSteps({ ...options, ...seeded, load, steps: new StepRecorder(seeded, load, report) });
    const failures = JSON.stringify(Object.fromEntries(load.failures));
    report(`${load.acknowledged.length} writes acknowledged, 0 lost; failed, by status (0: no response): ${failures}`);
  } catch (error) {
    printLogTails(cluster);
    throw error;
  } finally {
    await load?.stop();
  }
}

/**
 * From a GiB, the nodes have the default configuration and volumes of four times the state, plus room for a compaction.
 * Below that, the space that must stay free and the databases' write buffers would take most of such a volume, so they
 * are added.
 */
function buildClusterOptions(stateBytes: number): TestClusterOptions {
  const isFullSize = stateBytes >= GiB;
  const isRoot = /^\s*0\s+0\s+4294967295$/m.test(readFileSync('/proc/self/uid_map', 'utf8'));
  return {
    nodes: 0,
    hasKv: true,
    volume: {
      bytes: 4 * stateBytes + (isFullSize ? 768 * MiB : 128 * MiB),
      kind: isRoot && stateBytes >= 128 * MiB ? 'ext4' : 'tmpfs',
    },
    settings: isFullSize ? { disk: { ballast_bytes: 64 * MiB } } : smallClusterSettings,
  };
}

async function runSteps(run: Run): Promise<void> {
  const { cluster, load, steps } = run;
  const [, follower] = cluster.nodes;
  assert(follower !== undefined && follower !== (await cluster.waitForLeader()));
  const backup = await steps.run('taking a backup', () => takeBackup(run));
  const added = await steps.run('adding a node', () => addNode(run, 'node-4'));
  await steps.run('repairing a corrupt node', () => repair(run, follower));
  await steps.run('restarting a follower after an outage', () => restartAfterOutage(run, follower));
  await steps.run('removing the added node', async () => {
    await load.verify([...load.acknowledged], 'present', [added]);
    await added.process.stop();
    await requireSeededRecords(run, added);
    requireNoExit(cluster);
    await (await cluster.waitForLeader()).data('POST', 'sys/cluster/remove', { node: added.name });
    cluster.nodes.splice(cluster.nodes.indexOf(added), 1);
    added.unmount();
  });
  await steps.run('killing the leader during a transfer', () => killLeaderDuringTransfer(run));
  const before = [...load.acknowledged];
  await steps.run('checking every write', () => load.verify(before, 'present', cluster.nodes));
  const restoredMs = await steps.run('restoring the backup', () => restore(run, backup));
  await load.stop();
  const retained = load.acknowledged.filter(
    (write) => write.acknowledgedMs < backup.begunMs || write.sentMs > restoredMs,
  );
  await load.verify(retained, 'present', cluster.nodes);
  await load.verify(
    before.filter(({ sentMs }) => sentMs > backup.endedMs),
    'absent',
    cluster.nodes,
  );
  requireNoExit(cluster);
  await cluster.stop();
  for (const node of cluster.nodes) await requireSeededRecords(run, node);
}

async function takeBackup(run: Run): Promise<Backup> {
  const { cluster, report } = run;
  const leader = await cluster.waitForLeader();
  const firstMs = await measureFirstBytesMs(run, leader);
  report(`  the first MiB arrived after ${Math.round(firstMs)} ms`);
  recordFigure('first MiB of a backup (ms)', firstMs);
  const file = join(cluster.directory, 'backup.snapshot');
  const begunMs = performance.now();
  await runCli(run, leader, 'snapshot', 'save', file);
  report(`  saved ${Math.round(statSync(file).size / MiB)} MiB in ${formatDuration(run, begunMs)}`);
  return { file, begunMs, endedMs: performance.now() };
}

/** Requests a backup, and disconnects after a MiB, which is more than any header. */
async function measureFirstBytesMs({ timeoutMs }: Run, node: TestNode): Promise<number> {
  const startedMs = performance.now();
  const options = {
    ca: readFileSync(node.caFile),
    headers: { 'X-Vault-Token': node.rootToken },
    signal: AbortSignal.timeout(timeoutMs),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${node.http}/v1/sys/storage/raft/snapshot`, options, resolve).on('error', reject);
  });
  let received = Buffer.alloc(0);
  for await (const chunk of response) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= MiB) return performance.now() - startedMs;
  }
  return assert.fail(`the backup failed with ${response.statusCode}: ${received.toString('utf8', 0, 500)}`);
}

async function addNode(run: SeededCluster & Pick<Run, 'report'>, name: string): Promise<TestNode> {
  const { cluster, report } = run;
  const node = await cluster.createNode(name);
  const startedMs = performance.now();
  await invite(run, node);
  await waitUntilCaughtUp(run, node);
  report(`  ${name} started and caught up in ${formatDuration(run, startedMs)}`);
  assert((await readMetric(node, 'lockstep_raft_snapshots_installed_total')) > 0);
  await promote(run, node);
  return node;
}

async function repair(run: Run, node: TestNode): Promise<void> {
  await node.process.stop();
  await startCorrupted(run, node);
  const detectedMs = performance.now();
  await waitUntilCaughtUp(run, node);
  run.report(`  ${node.name} replaced its state in ${formatDuration(run, detectedMs)}`);
  assert.equal(await readMetric(node, 'lockstep_state_refetched_total'), 1);
}

/** Stops a follower while more clients write as fast as they can. It must catch up from the leader's log. */
async function restartAfterOutage(run: Run, node: TestNode): Promise<void> {
  const { cluster, outageMs, report } = run;
  const leader = await cluster.waitForLeader();
  await node.process.stop();
  const indexBefore = await readMetric(leader, 'lockstep_raft_commit_index');
  const burst = new WriteWorkload([leader, leader], 0, 'burst');
  try {
    await Promise.all([pause(outageMs), requireSeededRecords(run, node)]);
  } finally {
    await burst.stop();
  }
  const missed = (await readMetric(leader, 'lockstep_raft_commit_index')) - indexBefore;
  report(`  ${node.name} missed ${missed} entries, and serves after ${await restart(run, node)}`);
  assert.equal(await readMetric(node, 'lockstep_raft_snapshots_installed_total'), 0, 'it needed a snapshot');
  await burst.verify(burst.acknowledged, 'present', [node]);
}

async function killLeaderDuringTransfer(run: Run): Promise<void> {
  const { cluster, steps, report } = run;
  const leader = await cluster.waitForLeader();
  const node = await cluster.createNode('node-5');
  const { bytes } = run.records;
  await invite(run, node);
  const readReceivedBytes = (): number => measureDirectory(join(node.dataDirectory, 'state'));
  await waitForTransfer(run, 'the transfer to start', () => readReceivedBytes() > bytes / 4, transferPollIntervalMs);
  // Pause the receiver, so that the transfer cannot end before the leader does.
  node.process.pause();
  const receivedBytes = readReceivedBytes();
  const killedMs = performance.now();
  const elected = steps.killLeader(leader);
  node.process.resume();
  await elected;
  assert(receivedBytes < bytes, 'the transfer ended before the leader was killed');
  report(`  killed at ${Math.round((100 * receivedBytes) / bytes)}%; a new leader after ${formatSeconds(killedMs)}`);
  report(`  ${leader.name} serves ${await restart(run, leader)} after its start`);
  await waitUntilCaughtUp(run, node);
  report(`  ${node.name} caught up ${formatDuration(run, killedMs)} after the kill`);
  await node.process.stop();
  await requireSeededRecords(run, node);
  report(`  after an orderly stop, it serves ${await restart(run, node)} after its start`);
  await promote(run, node);
}

/** Restores the backup and waits for every node. Returns the time at which the command ended. */
async function restore(run: Run, backup: Backup): Promise<number> {
  const { cluster, report } = run;
  const startedMs = performance.now();
  await runCli(run, await cluster.waitForLeader(), 'snapshot', 'restore', backup.file);
  const restoredMs = performance.now();
  for (const node of cluster.nodes) await waitUntilCaughtUp(run, node);
  report(`  every node serves after ${formatDuration(run, startedMs)}`);
  return restoredMs;
}

/** Starts a stopped node, and returns the time until it serves. */
async function restart(run: Run, node: TestNode): Promise<string> {
  const startedMs = performance.now();
  node.spawn();
  await waitUntilCaughtUp(run, node);
  return formatSeconds(startedMs);
}

function measureDirectory(directory: string): number {
  try {
    return readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
      (sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
  } catch {
    // The node has not created the directory yet, or has just removed a subdirectory.
    return 0;
  }
}

function formatSeconds(sinceMs: number): string {
  return `${((performance.now() - sinceMs) / 1_000).toFixed(1)} s`;
}

function formatDuration({ records }: SeededCluster, sinceMs: number): string {
  const secondsPerGiB = (performance.now() - sinceMs) / 1_000 / (records.bytes / GiB);
  return `${formatSeconds(sinceMs)} (${Math.round(secondsPerGiB)} s/GiB)`;
}
