import assert from 'node:assert/strict';
import { join } from 'node:path';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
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
} from './seeded-cluster.ts';

interface Run extends SeededCluster {
  readonly load: WriteWorkload;
  readonly steps: StepRecorder;
  readonly report: (line: string) => void;
}

const stateBytes = 104 * MiB;
/** Less than the state, and enough for client writes and a compaction. */
const lowFreeBytes = 100 * MiB;
/** The error must give the needed space, the free space and the next step. */
const spaceError = /not enough disk space for .*needs \d+ MiB.* \d+ MiB free.*enlarge the volume/;

/**
 * Runs every operation that copies the whole state on nodes that have no room for a copy. A node that only sends the
 * state must succeed. A node that receives it must report the lack of space, stay up, and succeed once space is freed.
 */
export async function runLowSpace(report: (line: string) => void): Promise<void> {
  const volume = { bytes: 6 * stateBytes, kind: 'tmpfs' } as const;
  await using cluster = await TestCluster.create({ nodes: 0, hasKv: true, volume, settings: smallClusterSettings });
  let load: WriteWorkload | undefined;
  try {
    // Only the state's size matters here, and large records are copied faster.
    const seeded = await seedCluster(cluster, { stateBytes, secretBytes: 16 * 1024 });
    const second = await cluster.createNode('node-2');
    const third = await cluster.createNode('node-3');
    for (const node of [second, third]) await invite(seeded, node);
    for (const node of [second, third]) await promote(seeded, node);
    load = new WriteWorkload([cluster.first, second]);
    await runSteps({ ...seeded, load, steps: new StepRecorder(seeded, load, report), report }, third);
    report(`${load.acknowledged.length} writes acknowledged, 0 lost`);
  } catch (error) {
    printLogTails(cluster);
    throw error;
  } finally {
    await load?.stop();
  }
}

async function runSteps(run: Run, follower: TestNode): Promise<void> {
  const { cluster, load, steps } = run;
  const leader = await cluster.waitForLeader();
  const file = join(cluster.directory, 'backup.snapshot');
  // The writes use up the few MiB that a sender needs, so each transfer starts from the same free space.
  const fillVolumes = (): Promise<unknown> => Promise.all(cluster.nodes.map((node) => fillVolume(node)));
  await fillVolumes();
  await steps.run('adding a node while every volume is almost full', () => addNode(run));
  await fillVolumes();
  const backupBegunMs = performance.now();
  await steps.run('taking a backup, which needs no space', () => runCli(run, leader, 'snapshot', 'save', file));
  await steps.run('restoring', async () => {
    await assert.rejects(runCli(run, leader, 'snapshot', 'restore', file), spaceError);
  });
  await fillVolumes();
  await steps.run('catching up from a snapshot', () => catchUp(run, follower));
  await fillVolumes();
  await steps.run('repairing a corrupt node', async () => {
    await follower.process.stop();
    follower.disk.fill(lowFreeBytes);
    await requireSpaceErrorThenRecovery(run, follower, () => startCorrupted(run, follower));
  });
  await load.verify([...load.acknowledged], 'present', cluster.nodes);
  for (const node of cluster.nodes) node.disk.free();
  const restoredMs = await steps.run('restoring while one follower lacks space', () => restore(run, follower, file));
  await load.stop();
  const retained = load.acknowledged.filter(
    (write) => write.acknowledgedMs < backupBegunMs || write.sentMs > restoredMs,
  );
  await load.verify(retained, 'present', cluster.nodes);
  await cluster.stop();
  for (const node of cluster.nodes) await requireSeededRecords(run, node);
}

async function addNode(run: Run): Promise<void> {
  const node = await run.cluster.createNode('node-4');
  node.disk.fill(lowFreeBytes);
  await requireSpaceErrorThenRecovery(run, node, () => invite(run, node));
  await promote(run, node);
}

/** Stops a follower, and makes the leader discard the entries that it misses. */
async function catchUp(run: Run, node: TestNode): Promise<void> {
  const { cluster } = run;
  const leader = await cluster.waitForLeader();
  await node.process.stop();
  const stoppedIndex = await readMetric(leader, 'lockstep_raft_last_index');
  await leader.until('the leader to compact its log', async () => {
    const compacted = await leader.data('POST', 'sys/storage/raft/compact', {});
    return Number(compacted['compacted_index']) > stoppedIndex;
  });
  node.disk.fill(lowFreeBytes);
  await requireSpaceErrorThenRecovery(run, node, async () => await node.open());
  assert((await readMetric(node, 'lockstep_raft_snapshots_installed_total')) > 0);
}

/**
 * A running follower without space prevents a restore. A stopped one does not, and reports the lack of space when it
 * returns. Returns the time at which the restore ended.
 */
async function restore(run: Run, node: TestNode, file: string): Promise<number> {
  const { cluster, load } = run;
  const leader = await cluster.waitForLeader();
  const runRestore = (): Promise<void> => runCli(run, leader, 'snapshot', 'restore', file);
  await fillVolume(node);
  await assert.rejects(runRestore(), new RegExp(`${node.name}.*${spaceError.source}`));
  await load.verify([...load.acknowledged], 'present', [leader]);
  await node.process.stop();
  await runRestore();
  const restoredMs = performance.now();
  await requireSpaceErrorThenRecovery(run, node, async () => await node.open());
  return restoredMs;
}

/** Fills a running node's volume, and waits until the node has measured it. */
async function fillVolume(node: TestNode): Promise<void> {
  await node.until('a measurement of its free space', async () => {
    // The databases may still be compacting, so adjust the filler each time.
    if (Math.abs(node.disk.freeBytes() - lowFreeBytes) > MiB) node.disk.fill(lowFreeBytes);
    return Math.abs((await readMetric(node, 'lockstep_disk_free_bytes')) - lowFreeBytes) < 2 * MiB;
  });
}

/**
 * Checks that the node logs the lack of space after `start`, that writes continue, and that it serves once space is
 * freed.
 */
async function requireSpaceErrorThenRecovery(run: Run, node: TestNode, start: () => Promise<void>): Promise<void> {
  const { load, report } = run;
  const from = node.logged.length;
  await start();
  const [error] = await node.until('a report of the lack of space', () => spaceError.exec(node.logged.slice(from)));
  report(`  ${node.name}: ${error}`);
  await load.progress();
  assert.equal((await node.call('GET', 'sys/seal-status')).status, 200);
  node.disk.free();
  await waitUntilCaughtUp(run, node);
}
