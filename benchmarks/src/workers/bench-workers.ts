import { readFileSync, writeFileSync } from 'node:fs';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { nextBasePort } from '@lockstep/dev-cluster/free-ports';
import { readCpuSeconds, readThreadCpuSeconds } from '@lockstep/test/support/cpu-time';
import { describeMachine } from '@lockstep/test/support/machine';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { pkiRoleName, setUpPki } from '@lockstep/test/support/pki-cluster';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { LoadClientPool } from '../vault/clients.ts';
import type { RequestFactory } from '../vault/scenarios.ts';

export interface WorkersBenchmarkOptions {
  readonly workers: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly connections: number;
}

interface MeasuredNode {
  readonly cluster: DevCluster;
  readonly workers: number;
  readonly token: string;
}

const warmUpMs = 2_500;
const secretCount = 1_000;

const workloads: { readonly [name: string]: (token: string) => RequestFactory } = {
  'kv-read': (token) => () => ({ method: 'GET', path: 'secret/data/read', token }),
  'kv-write': (token) => (n) => ({
    method: 'POST',
    path: `secret/data/written-${n % secretCount}`,
    data: { data: { value: `value-${n}` } },
    token,
  }),
  'pki-issue': (token) => (n) => ({
    method: 'POST',
    path: `pki/issue/${pkiRoleName}`,
    data: { common_name: `host-${n}.test`, ttl: '1h' },
    token,
  }),
  'tls-connect': (token) => () => ({ method: 'GET', path: 'secret/data/read', token, closesConnection: true }),
};

/** Compares a single-node cluster without request workers to one with them, under the same loads and in turns. */
export async function benchRequestWorkers(
  options: WorkersBenchmarkOptions,
  report: (line: string) => void,
): Promise<object> {
  await using started = new AsyncDisposableStack();
  const nodes = [await startNode(0, started), await startNode(options.workers, started)];
  const results: object[] = [];
  for (const [workload, createRequests] of Object.entries(workloads)) {
    report(`measuring ${workload}`);
    const loads = nodes.map((node) => new MeasuredLoad(node, createRequests(node.token), options.connections));
    for (const load of loads) await load.warmUp();
    for (let round = 0; round < options.rounds; round++)
      for (const load of loads) await load.run(options.seconds * 1_000);
    for (const load of loads) results.push({ workload, ...load.finish() });
  }
  return { benchmark: 'workers', machine: describeMachine(), options, results };
}

async function startNode(workers: number, started: AsyncDisposableStack): Promise<MeasuredNode> {
  const folder = createTemporaryFolder('lockstep-bench-');
  started.defer(folder.remove);
  const config = { directory: folder.path, nodes: 1, basePort: nextBasePort(), plainHttp: false };
  for (const { configFile } of (await openClusterFiles(config)).nodes)
    writeFileSync(
      configFile,
      JSON.stringify({ ...JSON.parse(readFileSync(configFile, 'utf8')), request_workers: workers }),
    );
  const cluster = await DevCluster.start(config, { report: () => undefined });
  started.defer(() => cluster.stop());
  await setUpPki(cluster);
  const node = await cluster.waitForLeader();
  const policy = ['secret/data/*', 'pki/issue/*'].map(
    (path) => `path "${path}" { capabilities = ["create", "read", "update"] }`,
  );
  await cluster.call(node, 'POST', 'sys/policies/acl/load', { policy: policy.join('\n') });
  await cluster.call(node, 'POST', 'secret/data/read', { data: { value: 'x'.repeat(100) } });
  const created = await cluster.call(node, 'POST', 'auth/token/create', { policies: ['load'] });
  if ((await fetchNodeMetrics(cluster, node)).get('lockstep_request_workers') !== (workers || undefined))
    throw new Error(`the node does not run ${workers} request workers`);
  return { cluster, workers, token: JSON.parse(created.text).auth.client_token };
}

/** One workload on one node, with its totals over all rounds. */
class MeasuredLoad {
  readonly #node: MeasuredNode;
  readonly #clients: LoadClientPool;
  readonly #totals = { requests: 0, ms: 0, mainSeconds: 0, allSeconds: 0 };
  readonly #p99Ms: number[] = [];

  constructor(node: MeasuredNode, requests: RequestFactory, connections: number) {
    const { cluster, token } = node;
    const addresses = cluster.nodes.map(({ http }) => http);
    const target = { name: 'lockstep', addresses, ca: readFileSync(cluster.files.caFile, 'utf8'), token };
    this.#node = node;
    this.#clients = new LoadClientPool(target, requests, { connections, transport: 'http' });
  }

  async warmUp(): Promise<void> {
    await this.#clients.run(warmUpMs);
  }

  async run(ms: number): Promise<void> {
    const before = this.#readCpu();
    const { counts, elapsedMs, latencies } = await this.#clients.run(ms);
    const after = this.#readCpu();
    this.#totals.requests += counts.applied;
    this.#totals.ms += elapsedMs;
    this.#totals.mainSeconds += after.main - before.main;
    this.#totals.allSeconds += after.all - before.all;
    this.#p99Ms.push(Math.round(latencies.quantile(0.99) * 10) / 10);
  }

  /** Closes the connections and returns the results. */
  finish(): object {
    this.#clients.close();
    const { requests, ms, mainSeconds, allSeconds } = this.#totals;
    return {
      workers: this.#node.workers,
      per_second: Math.round((requests * 1_000) / ms),
      main_thread_cpu_microseconds_per_request: Math.round((mainSeconds * 1e6) / requests),
      total_cpu_microseconds_per_request: Math.round((allSeconds * 1e6) / requests),
      p99_ms_by_round: this.#p99Ms,
      failures: this.#clients.refusals.toJson(),
    };
  }

  #readCpu(): { readonly main: number; readonly all: number } {
    const pid = this.#node.cluster.nodes[0]?.process.pid ?? 0;
    return { main: readThreadCpuSeconds(pid).get('main') ?? Number.NaN, all: readCpuSeconds(pid) ?? Number.NaN };
  }
}
