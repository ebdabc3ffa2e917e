import { readFileSync } from 'node:fs';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { readCpuSeconds, readThreadCpuSeconds } from '@lockstep/test/support/cpu-time';
import { describeMachine } from '@lockstep/test/support/machine';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import { LoadClientPool } from '../vault/clients.ts';
import type { RequestFactory, Scenario } from '../vault/scenarios.ts';

export interface WorkersBenchmarkOptions {
  readonly scenarios: readonly Scenario[];
  readonly workers: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly connections: number;
}

interface MeasuredNode {
  readonly cluster: TestCluster;
  readonly workers: number;
  readonly target: BenchmarkTarget;
}

const warmUpMs = 2_500;

export const defaultWorkerScenarios: readonly Scenario[] = [
  'kv-read',
  'kv-write',
  'pki-issue',
  'tls-connect',
  'approle-login',
  'spiffe-mint',
];

/** Compares a single-node cluster without request workers to one with them, under the same loads and in turns. */
export async function benchRequestWorkers(
  options: WorkersBenchmarkOptions,
  report: (line: string) => void,
): Promise<object> {
  await using started = new AsyncDisposableStack();
  const plain = await startNode(0, started);
  const threaded = await startNode(options.workers, started);
  const results: object[] = [];
  await withBenchmarkScenarios(plain.target, options.scenarios, (getPlainRequests) =>
    withBenchmarkScenarios(threaded.target, options.scenarios, async (getThreadedRequests) => {
      for (const workload of options.scenarios) {
        report(`measuring ${workload}`);
        const loads = [
          new MeasuredLoad(plain, getPlainRequests(workload), options.connections),
          new MeasuredLoad(threaded, getThreadedRequests(workload), options.connections),
        ];
        for (const load of loads) await load.warmUp();
        for (let round = 0; round < options.rounds; round++)
          for (const load of loads) await load.run(options.seconds * 1_000);
        for (const load of loads) results.push({ workload, ...load.finish() });
      }
    }),
  );
  return { benchmark: 'workers', machine: describeMachine(), options, results };
}

async function startNode(workers: number, started: AsyncDisposableStack): Promise<MeasuredNode> {
  const cluster = started.use(await TestCluster.start({ hasTls: true, hasKv: true, workers }));
  const node = await cluster.waitForLeader();
  if ((await fetchNodeMetrics(cluster, node)).get('lockstep_request_workers') !== (workers || undefined))
    throw new Error(`the node does not run ${workers} request workers`);
  const ca = readFileSync(cluster.caFile, 'utf8');
  return { cluster, workers, target: { name: 'lockstep', addresses: [node.http], ca, token: cluster.rootToken } };
}

/** One workload on one node, with its totals over all rounds. */
class MeasuredLoad {
  readonly #node: MeasuredNode;
  readonly #clients: LoadClientPool;
  readonly #totals = { requests: 0, ms: 0, mainSeconds: 0, allSeconds: 0 };
  readonly #p99Ms: number[] = [];

  constructor(node: MeasuredNode, requests: RequestFactory, connections: number) {
    this.#node = node;
    this.#clients = new LoadClientPool(node.target, requests, { connections, transport: 'http' });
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
