// `npm run test:system -- overwrites [--seed N]` checks that backups, scrubs and snapshot transfers, which each read an
// old version of the state for a long time, never bring back an overwritten value, a deleted key or a revoked token.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parseArgs, promisify } from 'node:util';
import { BenchmarkArgs } from '../../support/benchmark-args.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { fetchNodeMetrics } from '../../support/node-metrics.ts';
import { createSeededRandom } from '../../support/random.ts';
import { waitUntil } from '../../support/wait.ts';
import { OverwriteLoad, roundCount } from './overwrite-load.ts';

/** A backup's client reads at the pace of the writes, so the backup outlasts them on any machine. */
const backupBytesPerWrite = 5_000;
/** The proxy buffers 1 MiB, so this delay limits a transfer to 1 MiB/s. */
const slowLink = { kind: 'delay', ms: 1_000, spreadMs: 0 } as const;
/** Number of writes that the transfer must outlast. */
const transferWritesMin = 100;
/** A node that replaces its state from a peer would hide a wrong value. */
const damagePattern = /^.*"event":"(?:state-(?:corrupt|differs|refetch)|scrub-failed|snapshot-failed).*$/gm;
const cliProgram = join(import.meta.dirname, '../../../scripts/bundle/cli.cjs');

const { values } = parseArgs({ options: { seed: { type: 'string' } } });
const seed = new BenchmarkArgs(values).count('seed', Date.now() % 2 ** 31, Number.MAX_SAFE_INTEGER);
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
const load = new OverwriteLoad(seed);
const cluster = await TestCluster.create({
  nodes: 3,
  proxies: { random: createSeededRandom(seed) },
  settings: { raft: { election_timeout_ms: 5_000 } },
  nodeArguments: ['--import', new URL('./storage-limits.mjs', import.meta.url).href],
});
try {
  report(`seed ${seed}`);
  await run();
  report(`${load.acknowledgedCount} writes acknowledged, 0 lost; ${load.unknownCount} with an unknown outcome`);
} catch (error) {
  console.error('FAILED:', error);
  cluster.keep();
  process.exitCode = 1;
} finally {
  await cluster.close();
}

async function run(): Promise<void> {
  cluster.first.configure({ request_workers: 1 });
  await cluster.start();
  const leader = await cluster.waitForLeader();
  await leader.data('POST', 'sys/mounts/secret', { type: 'kv' });
  await load.fill(leader);
  const follower = cluster.getNode(leader === cluster.getNode(2) ? 1 : 2);
  const others = cluster.nodes.filter((node) => node !== follower);

  await startSlowTransfer(leader, follower);
  const backups = await Promise.all(others.map(startBackup));
  await Promise.all([runRound(0, others), requireTransferDuringWrites(follower)]);
  cluster.network.heal();
  await follower.waitUntilServing();
  assert((await readMetric(follower, 'raft_snapshots_installed_total')) > 0, 'the follower needed no snapshot');
  report(`${follower.name} installed a snapshot`);

  backups.push(await startBackup(follower));
  for (let round = 1; round < roundCount; round++) {
    await runRound(round, cluster.nodes);
    // A later compaction can bring the right value back, so one check at the end is not enough.
    await check(`after round ${round}`);
  }
  await Promise.all(backups.map((finishBackup) => finishBackup()));
  await cluster.stop();
  await cluster.start();
  await check('after a restart');
  assert(load.unknownCount < load.acknowledgedCount / 20, `${load.unknownCount} writes have an unknown outcome`);
}

/** Runs a round of writes, and checks that the nodes scrub meanwhile. */
async function runRound(round: number, nodes: readonly TestNode[]): Promise<void> {
  const readScrubbedBytes = (node: TestNode): Promise<number> => readMetric(node, 'state_scrubbed_bytes_total');
  const before = await Promise.all(nodes.map(readScrubbedBytes));
  await load.runRound(round, nodes);
  requireNoDamage();
  for (const [at, node] of nodes.entries())
    assert((await readScrubbedBytes(node)) !== before[at], `${node.name} did not scrub during the writes`);
}

async function check(moment: string): Promise<void> {
  const violations = (await Promise.all(cluster.nodes.map((node) => load.findViolations(node)))).flat();
  requireNoDamage(violations.map((violation) => `${moment}, ${violation}`));
  report(`every node has the acknowledged state ${moment}`);
}

/** Throws if there are violations, or if a node has exited or logged damage to its state. */
function requireNoDamage(violations: readonly string[] = []): void {
  const events = cluster.nodes.flatMap(({ name, logged, exits }) => [
    ...(logged.match(damagePattern) ?? []),
    ...exits.map((exit) => `${name} exited with ${exit}`),
  ]);
  assert(violations.length + events.length === 0, [...violations, ...events].join('\n'));
}

/**
 * Makes the leader discard entries that the follower lacks, and returns when it has opened a snapshot for the follower.
 */
async function startSlowTransfer(leader: TestNode, follower: TestNode): Promise<void> {
  await follower.stop();
  const stoppedIndex = await readMetric(leader, 'raft_last_index');
  await leader.until('the leader to compact its log', async () => {
    await leader.data('POST', 'secret/missed', { value: 'missed' });
    return Number((await leader.data('POST', 'sys/storage/raft/compact', {}))['compacted_index']) > stoppedIndex;
  });
  // A TLS handshake would time out on the slow link.
  cluster.network.setNodeLinks(follower.name, 'to', { ...slowLink, ms: slowLink.ms / 10 });
  await follower.open();
  await leader.until('a snapshot for the follower', () => readMetric(leader, 'raft_snapshots_taken_total'));
  cluster.network.setNodeLinks(follower.name, 'to', slowLink);
}

async function requireTransferDuringWrites(follower: TestNode): Promise<void> {
  const count = load.acknowledgedCount + transferWritesMin;
  await waitUntil(() => load.acknowledgedCount >= count, 'writes during the transfer');
  assert.equal(await readMetric(follower, 'raft_snapshots_installed_total'), 0, 'the transfer ended before the writes');
}

/**
 * Starts a slow backup. The returned function checks that the node is still sending it, reads the rest and verifies it.
 */
async function startBackup(node: TestNode): Promise<() => Promise<void>> {
  const file = join(node.folder, 'backup.snapshot');
  const headers = { 'X-Vault-Token': node.rootToken };
  const { status, body } = await fetch(`${node.http}/v1/sys/storage/raft/snapshot`, { headers });
  assert(status === 200 && body !== null, `${node.name} answered the request for a backup with ${status}`);
  let paidWrites = load.acknowledgedCount;
  let isSlow = true;
  async function* throttle(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      paidWrites += chunk.length / backupBytesPerWrite;
      await waitUntil(() => !isSlow || !node.isRunning || load.acknowledgedCount >= paidWrites, 'more writes');
      yield chunk;
    }
  }
  const failure = pipeline(body, throttle, createWriteStream(file)).catch((error: unknown) => error);
  return async () => {
    assert(!node.logged.includes('"event":"snapshot-saved"'), `the backup of ${node.name} ended before the writes`);
    isSlow = false;
    assert.ifError(await failure);
    await promisify(execFile)(process.execPath, [cliProgram, 'snapshot', 'inspect', file]);
  };
}

async function readMetric(node: TestNode, name: string): Promise<number> {
  return (await fetchNodeMetrics(cluster, node)).get(`lockstep_${name}`) ?? assert.fail(`no metric ${name}`);
}
