import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import type { CertificateLoad } from './certificate-load.ts';
import { pollUntil } from './clients.ts';

/** Certificates that the killed node misses. This is more than the requests that are in flight at the kill. */
const missedCount = 500;

/**
 * Kills the leader with SIGKILL under load, and compacts the other nodes' logs. Then restarts the killed node, which
 * must catch up from a snapshot.
 *
 * @returns The name of the new leader, and the longest time without a certificate.
 */
export async function killLeader(
  cluster: DevCluster,
  load: CertificateLoad,
  report: (line: string) => void,
): Promise<{ readonly leader: string; readonly longestGapMs: number }> {
  const killed = await cluster.waitForLeader();
  await killed.process.kill();
  report(`killed ${killed.name}, the leader, with SIGKILL after ${load.certificates.size} certificates`);
  const { longestGapMs } = await load.measure(missedCount);
  // Leave most of the CPU time to the node that restarts.
  load.isLight = true;
  const leader = await cluster.waitForLeader();
  report(`${leader.name} is the leader, and ${missedCount} more certificates are issued`);
  for (const node of cluster.nodes) if (node !== killed) await compactLog(cluster, node);
  killed.process.start({ nodeArguments: cluster.nodeArguments });
  await cluster.waitUntilReady(killed);
  if (!(await pollUntil(async () => (await readMetric(cluster, killed, 'raft_snapshots_installed_total')) > 0)))
    throw new Error(`${killed.name} did not catch up from a snapshot`);
  report(`${killed.name} restarted, and caught up from a snapshot`);
  load.isLight = false;
  return { leader: leader.name, longestGapMs };
}

/** Compacts a node's log until it no longer has the entries that are committed now. */
async function compactLog(cluster: DevCluster, node: DevNode): Promise<void> {
  const commitIndex = await readMetric(cluster, node, 'raft_commit_index');
  const isCompacted = await pollUntil(async () => {
    const { data } = (await cluster.call(node, 'POST', 'sys/storage/raft/compact', {})).body;
    return data instanceof Object && 'compacted_index' in data && Number(data.compacted_index) >= commitIndex;
  });
  if (!isCompacted) throw new Error(`${node.name} did not compact its log up to index ${commitIndex}`);
}

async function readMetric({ files }: DevCluster, { http: address }: DevNode, name: string): Promise<number> {
  const { caFile, metricsToken: token } = files;
  const { text } = await sendAdminRequest({ address, caFile, token, method: 'GET', path: 'sys/metrics' });
  return Number(new RegExp(`^lockstep_${name} (.+)$`, 'm').exec(text)?.[1] ?? 0);
}
