import assert from 'node:assert/strict';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';
import { exerciseEngines } from './use-engines.ts';
import { exerciseNamespaces } from './use-namespaces.ts';
import { WriteWorkload } from './write-load.ts';
import { builds } from './builds.ts';

/**
 * Number of writes per node to wait for before an upgrade check. The writes take at least three seconds, enough for the
 * nodes to exchange their versions and state checksums, which they do once per second.
 */
const writesForReports = 150;

interface UpgradeOptions {
  readonly directory: string;
  readonly report: (line: string) => void;
}

interface Run extends UpgradeOptions {
  readonly cluster: TestCluster;
  readonly load: WriteWorkload;
}

/** Runs the upgrade scenario. Throws if a guarantee in docs/operations/upgrade.md is violated. */
export async function runUpgrade(options: UpgradeOptions): Promise<void> {
  const { directory, report } = options;
  await using cluster = await TestCluster.start({ directory, nodes: 3, hasKv: true });
  const load = new WriteWorkload(cluster.nodes);
  const run = { ...options, cluster, load };
  try {
    await load.progress();
    await upgradeAndDowngrade(run);
    const snapshot = await save(run);
    report('upgrading again, by killing each node');
    for (const node of cluster.nodes) await replace(run, node, { by: 'kill', build: 'new' });
    await finish(run);
    await startOutdated(run, await cluster.waitForLeader());
    await restore(run, snapshot);
    requireHealthy(cluster);
    const failures = JSON.stringify(Object.fromEntries(load.failures));
    assert(!load.failures.has(500), `a node returned an internal error: ${failures}`);
    report(`${load.acknowledged.length} writes acknowledged, 0 lost; failed, by status (0: node down): ${failures}`);
  } finally {
    await load.stop();
  }
}

async function upgradeAndDowngrade(run: Run): Promise<void> {
  const { cluster, load, report } = run;
  const [first, second, last] = cluster.nodes;
  assert(first !== undefined && second !== undefined && last !== undefined);
  for (const node of [first, second]) await replace(run, node, { by: 'stop', build: 'new' });
  report('using the engines through both builds');
  await exerciseEngines({ maker: first, user: last });
  await exerciseEngines({ maker: last, user: first });
  assert.equal(await recordsNewFacts(first), false);
  await load.progress(writesForReports);
  assert.match((await first.call('POST', 'sys/cluster/upgrade', { body: {} })).text, /node-3 .* update it/);
  await replace(run, last, { by: 'stop', build: 'new' });
  report('downgrading');
  for (const node of cluster.nodes) await replace(run, node, { by: 'stop', build: 'old' });
}

async function replace(
  run: Run,
  node: TestNode,
  how: { readonly by: 'stop' | 'kill'; readonly build: 'old' | 'new' },
): Promise<void> {
  await node.process[how.by]();
  await node.open(builds[how.build]);
  await node.waitUntilReady();
  await run.load.progress();
  requireHealthy(run.cluster);
  run.report(`${node.name} runs the ${how.build} build`);
}

/**
 * Asserts that all nodes are running and that no node's state has diverged. Nodes repair a divergent state
 * automatically, so this searches their logs for past divergence.
 */
function requireHealthy({ nodes }: TestCluster): void {
  for (const { name, isRunning, logged: log } of nodes) {
    assert(isRunning, `${name} has stopped: ${log.slice(-1_000)}`);
    assert.equal(/^.*(state-differs|state-corrupt).*$/m.exec(log)?.[0], undefined);
  }
}

/** Returns whether a node of the new build mounts the engine that this build adds. */
async function recordsNewFacts(node: TestNode): Promise<boolean> {
  const { status, text } = await node.call('POST', 'sys/mounts/tomorrow', { body: { type: 'tomorrow' } });
  if (status < 300) return true;
  assert.match(text, /upgrade finish/);
  return false;
}

async function finish({ cluster, load, report }: Run): Promise<void> {
  assert.equal(await recordsNewFacts(await cluster.waitForLeader()), false);
  await load.progress(writesForReports);
  const { status, text } = await (await cluster.waitForLeader()).call('POST', 'sys/cluster/upgrade', { body: {} });
  assert.equal(status, 200, text);
  assert.equal(await recordsNewFacts(await cluster.waitForLeader()), true);
  await exerciseNamespaces(cluster);
  report('the upgrade is finished, and namespaces work');
}

async function startOutdated(run: Run, node: TestNode): Promise<void> {
  await node.process.stop();
  await node.open(builds.old);
  assert.equal(await node.waitForExit(), exitCodeOutdatedBuild);
  run.report(`the old build exits with ${exitCodeOutdatedBuild} on ${node.name}`);
  await replace(run, node, { by: 'stop', build: 'new' });
}

interface Snapshot {
  readonly file: ArrayBuffer;
  readonly begunMs: number;
  readonly endedMs: number;
}

async function save({ cluster }: Run): Promise<Snapshot> {
  const begunMs = performance.now();
  const file = await callSnapshots(cluster, { method: 'GET' });
  return { file, begunMs, endedMs: performance.now() };
}

/** Restores the snapshot and verifies that exactly the writes between snapshot and restore were dropped. */
async function restore(run: Run, snapshot: Snapshot): Promise<void> {
  const { cluster, load, report } = run;
  const before = [...load.acknowledged];
  await load.verify(before, 'present');
  report(`every node has all ${before.length} writes; restoring the old build's snapshot`);
  await callSnapshots(cluster, { method: 'POST', body: snapshot.file });
  const restoredMs = performance.now();
  await replace(run, await cluster.waitForLeader(), { by: 'kill', build: 'new' });
  await finish(run);
  await load.stop();
  const retained = load.acknowledged.filter(
    ({ sentMs, acknowledgedMs }) => acknowledgedMs < snapshot.begunMs || sentMs > restoredMs,
  );
  const dropped = before.filter(({ sentMs }) => sentMs > snapshot.endedMs);
  await load.verify(retained, 'present');
  await load.verify(dropped, 'absent');
}

async function callSnapshots(cluster: TestCluster, request: RequestInit): Promise<ArrayBuffer> {
  const { http } = await cluster.waitForLeader();
  const headers = { 'X-Vault-Token': cluster.rootToken };
  const response = await fetch(`${http}/v1/sys/storage/raft/snapshot`, { ...request, headers });
  if (!response.ok) assert.fail(`${request.method} of a snapshot returns ${response.status} ${await response.text()}`);
  return await response.arrayBuffer();
}
