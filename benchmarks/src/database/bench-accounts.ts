import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { BackgroundCpuMeter } from '../busy-cores.ts';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { type LoadResult, runLoad } from '../load.ts';
import { describeMachine } from '@lockstep/test/support/machine';
import { openNodeClient, type Transport } from '@lockstep/test/support/pki-cluster';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { setUpDatabaseCredentials } from '@lockstep/test/faults/database/enable-accounts';

export interface DatabaseUserBenchOptions {
  readonly seconds: number;
  readonly concurrency: number;
  readonly transport: Transport;
}

const warmUpMs = 5_000;
/** Lease TTL, long enough that no lease expires during the run, so that revocation is not measured. */
const ttlSeconds = 3_600;

/** Measures how many leased PostgreSQL accounts per second a local three-node cluster issues. */
export async function benchDatabaseUsers(
  options: DatabaseUserBenchOptions,
  report: (line: string) => void,
): Promise<object> {
  const folder = createTemporaryFolder('lockstep-bench-');
  const postgresql = await startDevPostgresql(18_400);
  if (!('port' in postgresql)) throw new Error(`no PostgreSQL: ${postgresql.missing}`);
  try {
    const clusterOptions = { directory: folder.path, nodes: 3, basePort: 18_200, plainHttp: false };
    const cluster = await DevCluster.start(clusterOptions, { report });
    try {
      await setUpDatabaseCredentials(cluster, postgresql, ttlSeconds);
      report(`warming up for ${warmUpMs / 1_000} s`);
      await requestAccounts(cluster, options, warmUpMs);
      report(`measuring for ${options.seconds} s`);
      const processes = [...cluster.nodes.map(({ name, process: { pid } }) => ({ name, pid: pid ?? 0 })), client];
      const before = processes.map(({ pid }) => readCpuSeconds(pid) ?? Number.NaN);
      const others = new BackgroundCpuMeter(processes.map(({ pid }) => pid));
      const result = await requestAccounts(cluster, options, options.seconds * 1_000);
      const spent = processes.map(({ name, pid }, at) => {
        const seconds = (readCpuSeconds(pid) ?? Number.NaN) - (before[at] ?? Number.NaN);
        return [name, roundToHundredths((seconds * 1_000) / Math.max(1, result.counts.applied))];
      });
      return {
        bench: 'database-users',
        ...options,
        machine: describeMachine(),
        leader: (await cluster.leader())?.name ?? 'none',
        ...summarize(result),
        cpu_ms_per_user: Object.fromEntries(spent),
        cores_busy_with_postgresql_and_others: others.read(),
      };
    } finally {
      await cluster.stop();
    }
  } finally {
    await postgresql.stop();
    folder.remove();
  }
}

const client = { name: 'client', pid: process.pid };

function summarize({ counts, elapsedMs, latencies }: LoadResult): object {
  return {
    users: counts.applied,
    failed: counts.refused + counts.unknown,
    rate_per_second: Math.round((counts.applied * 1_000) / elapsedMs),
    p50_ms: roundToHundredths(latencies.quantile(0.5)),
    p99_ms: roundToHundredths(latencies.quantile(0.99)),
  };
}

/** Requests accounts for `ms` milliseconds, spreading the load evenly over the nodes. */
async function requestAccounts(
  cluster: DevCluster,
  { concurrency, transport }: DatabaseUserBenchOptions,
  ms: number,
): Promise<LoadResult> {
  const clients = cluster.nodes.map((node) => openNodeClient(cluster, node, transport));
  try {
    return await runLoad({
      workers: concurrency,
      ms,
      send: async (worker) =>
        (await clients[worker % clients.length]?.request('read', 'database/creds/app'))?.kind ?? 'refused',
    });
  } finally {
    for (const one of clients) one.close();
  }
}
