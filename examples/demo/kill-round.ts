import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import type { CertificateLedger } from '@lockstep/test/faults/chaos/ledger';

export interface LeaderKillResult {
  readonly leaderBefore: string;
  readonly leaderAfter: string;
  /** Time from killing the leader until the first new write is acknowledged. Undefined on timeout. */
  readonly writeGapMs: number | undefined;
  /** Whether the killed node caught up from a snapshot. */
  readonly installedSnapshot: boolean;
}

/** Maximum time from the kill to the next successful write. */
export const failoverTimeoutMs = 5_000;
const pollIntervalMs = 5;
/** Minimum writes to acknowledge before the killed node is restarted. */
const acknowledgedAfterKillMin = 500;
/**
 * Maximum time for the restarted node to catch up. In a long demo, this includes transferring a snapshot of 100,000
 * certificates under load.
 */
const catchUpTimeoutMs = 60_000;

/**
 * Kills the leader with SIGKILL under load, waits for failover and compacts the other nodes' logs. Then restarts the
 * killed node, which must catch up from a snapshot.
 */
export async function killLeader(
  cluster: DevCluster,
  ledger: CertificateLedger,
  report: (line: string) => void,
): Promise<LeaderKillResult> {
  const leader = await cluster.waitForLeader();
  await leader.process.kill();
  ledger.sinceKill = 0;
  const killedMs = performance.now();
  report(`killed ${leader.name}, the leader, with SIGKILL after ${ledger.certificates.size} certificates`);
  // Wait until a write sent after the kill succeeds. Earlier writes do not prove that a new leader exists.
  const wrote = await waitUntil(failoverTimeoutMs, () => ledger.latestSentMs > killedMs);
  const writeGapMs = wrote ? performance.now() - killedMs : undefined;
  const after = await cluster.waitForLeader();
  report(
    `${after.name} leads; first write ${writeGapMs === undefined ? `did not come within ${failoverTimeoutMs} ms` : `after ${Math.round(writeGapMs)} ms`}`,
  );
  if (wrote) await waitUntil(catchUpTimeoutMs, () => ledger.sinceKill >= acknowledgedAfterKillMin);
  for (const node of cluster.nodes) if (node.process.isRunning) await compactPast(cluster, node);
  leader.process.start({ nodeArguments: cluster.nodeArguments });
  await cluster.waitUntilReady(leader);
  const installedSnapshot = await waitUntil(
    catchUpTimeoutMs,
    async () => (await countInstalledSnapshots(cluster, leader)) > 0,
  );
  report(`${leader.name} is back${installedSnapshot ? ', by a snapshot' : ''}`);
  return { leaderBefore: leader.name, leaderAfter: after.name, writeGapMs, installedSnapshot };
}

/** Compacts a node's log, retrying until the compaction reaches the current commit index. */
async function compactPast(cluster: DevCluster, node: DevNode): Promise<void> {
  const commit = (await fetchNodeMetrics(cluster, node)).get('lockstep_raft_commit_index') ?? 0;
  let floor = 0;
  const isDone = await waitUntil(catchUpTimeoutMs, async () => {
    const { body } = await cluster.call(node, 'POST', 'sys/storage/raft/compact', {});
    const { data } = body;
    floor = typeof data === 'object' && data !== null && 'compacted_index' in data ? Number(data.compacted_index) : 0;
    return floor >= commit;
  });
  if (!isDone) throw new Error(`the log of ${node.name} still begins at ${floor}, though ${commit} was committed`);
}

async function countInstalledSnapshots(cluster: DevCluster, node: DevNode): Promise<number> {
  return (await fetchNodeMetrics(cluster, node)).get('lockstep_raft_snapshots_installed_total') ?? 0;
}

async function waitUntil(withinMs: number, condition: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadline = performance.now() + withinMs;
  while (performance.now() < deadline) {
    if (await condition()) return true;
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
  return false;
}
