import { inspect } from 'node:util';
import { type DevPostgresql, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { BenchmarkError, type WriteLine } from '../benchmark.ts';
import { describeRate, describeSearch, formatRateRow, rateTableHeading } from './rate-table.ts';
import { countConnections, judgeStep, searchRate } from './rate-search.ts';
import type { LoadResult } from '../load.ts';
import { describeMachine } from '@lockstep/test/support/machine';
import { measureLoad } from '../measured-load.ts';
import { buildProfilerArguments } from '../profile/take-profiles.ts';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import { LoadClientPool, type LoadClientOptions } from './clients.ts';
import { type LoadTestPlotSeries, buildLoadTestPlotSeries } from './page.ts';
import { type RunningBenchmarkCluster } from '@lockstep/test/support/targets/running-target';
import { getBatchSize, type RequestFactory, type Scenario, setUpScenarios } from './scenarios.ts';
import { FailoverRecoveryTracker } from './recovery-tracker.ts';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { summarizeLoadResult } from './summary.ts';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';

/** Warm-up before measuring. V8 optimizes hot functions in the background during the first 15,000 requests. */
export const scenarioWarmUpMs = 10_000;

export interface ScenarioOptions extends LoadClientOptions {
  readonly scenario: Scenario;
  readonly seconds: number;
}

export interface MeasurementOptions extends ScenarioOptions {
  readonly warmUpSeconds: number;
  /** If set, the benchmark searches for the highest rate whose p99 latency is within this bound. */
  readonly p99BoundMs: number | undefined;
}

export interface LocalClusterBenchOptions extends MeasurementOptions {
  readonly nodes: number;
  /** Whether to profile each process and report CPU time by category. Reduces throughput slightly. */
  readonly profile: boolean;
  readonly killLeader: boolean;
  readonly diskDelayMs: number | undefined;
}

export interface Terminal {
  readonly report: WriteLine;
  readonly print: WriteLine;
}

/** A benchmark's JSON result and the series for its HTML report. */
export interface BenchmarkOutput {
  readonly result: object;
  /** The result in words. */
  readonly summary?: string;
  readonly curves: readonly LoadTestPlotSeries[];
}

/** Starts a local Lockstep cluster with TLS and auditing, and measures a scenario on it. */
export async function benchLocalCluster(
  options: LocalClusterBenchOptions,
  terminal: Terminal,
): Promise<BenchmarkOutput> {
  const { nodes, profile, killLeader, diskDelayMs, seconds } = options;
  const folder = createTemporaryFolder('lockstep-bench-');
  const nodeArguments = profile ? buildProfilerArguments(folder.path) : [];
  terminal.report('starting a cluster that shares this machine with the load generator');
  const target = await startLockstep({ nodes, nodeArguments, diskDelayMs });
  const measure: Measure = async (clients) => {
    if (killLeader) return await loadWithKill(clients, target, { ...options, ...terminal });
    const profileInto = profile ? folder.path : undefined;
    const { result, costs } = await measureLoad(target.cluster, () => clients.run(seconds * 1000), { profileInto });
    return { result, costs: { leader: (await target.cluster.findLeader())?.name, ...costs } };
  };
  try {
    return await withBenchmarkScenarios(target, [options.scenario], (getRequests) =>
      measureScenario({ target, requests: getRequests(options.scenario), measure }, options, terminal),
    );
  } finally {
    await target.stop();
    folder.remove();
  }
}

/** Runs one measurement. `costs` has further figures, by their names in the result. */
type Measure = (clients: LoadClientPool) => Promise<{ readonly result: LoadResult; readonly costs?: object }>;

interface PreparedScenario {
  readonly target: BenchmarkTarget;
  readonly requests: RequestFactory;
  readonly measure: Measure;
  readonly signal?: AbortSignal;
}

/**
 * Warms the cluster up, and then measures it once or searches for its highest rate. Prints a row for each measurement.
 */
export async function measureScenario(
  prepared: PreparedScenario,
  options: MeasurementOptions,
  { report, print }: Terminal,
): Promise<BenchmarkOutput> {
  const { scenario, seconds, warmUpSeconds, p99BoundMs } = options;
  using clients = openClients(prepared, options);
  const subject = p99BoundMs === undefined ? '' : 'each rate ';
  report(`warming up for ${warmUpSeconds} s, then measuring ${subject}for ${seconds} s`);
  const warmUp = summarizeLoadResult(await clients.run(warmUpSeconds * 1000));
  if (warmUp.requests === 0)
    throw new BenchmarkError(`no request succeeded: ${Object.keys(clients.refusals.toJson()).join('; ')}`);
  const about = { bench: scenario, ...options, addresses: prepared.target.addresses, machine: describeMachine() };
  print(`\n${rateTableHeading}`);
  if (p99BoundMs === undefined) {
    const { figures, costs, curve } = await measureOnce(prepared, clients, options);
    const summary = describeRate(scenario, figures);
    print(`${formatRateRow(figures)}\n\n${summary}`);
    if (costs !== undefined) print(`\n${inspect(costs, { depth: null, breakLength: 120 })}`);
    return { result: { ...about, ...figures }, summary, curves: [curve] };
  }
  clients.close();
  const curves: LoadTestPlotSeries[] = [];
  const search = await searchRate(warmUp.rate_per_second, async (perSecond) => {
    const connections = Math.max(options.connections, countConnections(perSecond, p99BoundMs));
    const step = { ...options, connections, perSecond };
    using stepClients = openClients(prepared, step);
    // Open the connections, so that the measurement has no handshakes.
    await stepClients.run(Math.min(seconds, connections / perSecond) * 1000);
    const { figures, curve } = await measureOnce(prepared, stepClients, step);
    print(formatRateRow(figures));
    curves.push(curve);
    return figures;
  });
  const summary = describeSearch(scenario, p99BoundMs, search);
  print(`\n${summary}`);
  return { result: { ...about, ...search }, summary, curves };
}

function openClients({ target, requests, signal }: PreparedScenario, options: LoadClientOptions): LoadClientPool {
  return new LoadClientPool(target, requests, { ...options, signal });
}

async function measureOnce(
  { measure }: PreparedScenario,
  clients: LoadClientPool,
  { scenario, connections, perSecond, p99BoundMs }: MeasurementOptions,
) {
  clients.refusals.clear();
  const { result, costs } = await measure(clients);
  const figures = {
    offered_per_second: perSecond,
    connections,
    verdict: judgeStep(result, p99BoundMs, perSecond),
    ...summarizeLoadResult(result),
    results_per_minute: Math.round((getBatchSize(scenario) * result.counts.applied * 60_000) / result.elapsedMs),
    generator_busy_percent: Math.round(100 * result.generator.utilization),
    failures: clients.refusals.toJson(),
    ...costs,
  };
  const curve = buildLoadTestPlotSeries(perSecond === undefined ? scenario : `${perSecond}/s`, [result]);
  return { figures, costs, curve };
}

/** Sets up the scenarios on a temporary cluster, and runs `use`. It starts PostgreSQL if a scenario needs it. */
export async function withBenchmarkScenarios<T>(
  target: BenchmarkTarget,
  wanted: readonly Scenario[],
  use: (getRequests: (scenario: Scenario) => RequestFactory) => Promise<T>,
): Promise<T> {
  const postgresql = wanted.includes('database-creds') ? await startPostgresql() : undefined;
  const admin = await AdminClient.open(target);
  try {
    return await use(await setUpScenarios({ admin, postgresql, tokenTtlSeconds: 86_400 }, wanted));
  } finally {
    admin.close();
    await postgresql?.stop();
  }
}

export async function startPostgresql(): Promise<DevPostgresql> {
  const postgresql = await startDevPostgresql(18_400);
  if ('missing' in postgresql) throw new Error(`cannot start PostgreSQL: ${postgresql.missing}`);
  return postgresql;
}

async function loadWithKill(
  clients: LoadClientPool,
  target: RunningBenchmarkCluster,
  { connections, seconds, report }: ScenarioOptions & Terminal,
): Promise<{ readonly result: LoadResult; readonly costs: { readonly [name: string]: object } }> {
  const recovery = new FailoverRecoveryTracker(connections);
  const startedMs = performance.now();
  const killing = new Promise<void>((resolve, reject) => {
    setTimeout(
      () => {
        target.killLeader().then((leader) => {
          recovery.recordKill(leader, performance.now());
          report(`killed ${leader}, the leader`);
          resolve();
        }, reject);
      },
      (seconds * 1000) / 2,
    );
  });
  const [result] = await Promise.all([clients.run(seconds * 1000, recovery.observe), killing]);
  return { result, costs: { killed: recovery.toJson(startedMs) ?? {} } };
}
