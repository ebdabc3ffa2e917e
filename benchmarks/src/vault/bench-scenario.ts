import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { type DevPostgresql, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { LoadResult } from '../load.ts';
import { describeMachine } from '@lockstep/test/support/machine';
import { measureLoad } from '../measured-load.ts';
import { buildProfilerArguments } from '../profile/take-profiles.ts';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import { LoadClientPool, type LoadClientOptions } from './clients.ts';
import { type LoadTestPlotSeries, buildLoadTestPlotSeries } from './page.ts';
import { startTokenReviewServer } from './review-server.ts';
import { type RunningBenchmarkCluster } from '@lockstep/test/support/targets/running-target';
import { getBatchSize, type RequestFactory, type Scenario, setUpScenarios, tearDownScenarios } from './scenarios.ts';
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

export interface LocalClusterBenchOptions extends ScenarioOptions {
  readonly nodes: number;
  /** Whether to profile each process and report CPU time by category. Reduces throughput slightly. */
  readonly profile: boolean;
  readonly killLeader: boolean;
  readonly diskDelayMs: number | undefined;
}

type Report = (line: string) => void;

/** A benchmark's JSON result and the series for its HTML report. */
export interface BenchmarkOutput {
  readonly result: object;
  readonly curves: readonly LoadTestPlotSeries[];
}

/** Starts a local Lockstep cluster with TLS and auditing, and measures a scenario on it. */
export async function benchLocalCluster(options: LocalClusterBenchOptions, report: Report): Promise<BenchmarkOutput> {
  const { nodes, profile, killLeader, diskDelayMs, ...load } = options;
  const folder = createTemporaryFolder('lockstep-bench-');
  const nodeArguments = profile ? buildProfilerArguments(folder.path) : [];
  const target = await startLockstep({ nodes, nodeArguments, diskDelayMs });
  try {
    return await withBenchmarkScenarios(target, [load.scenario], async (getRequests) => {
      const clients = new LoadClientPool(target, getRequests(load.scenario), load);
      try {
        await warmUp(clients, report);
        report(`measuring for ${load.seconds} s`);
        const measured = killLeader
          ? await loadWithKill(clients, target, { ...load, report })
          : await measureLoad(target.cluster, () => clients.run(load.seconds * 1000), {
              profileInto: profile ? folder.path : undefined,
            });
        const leader = (await target.cluster.findLeader())?.name ?? 'none';
        const about = { nodes, ...(profile ? { profiled: true } : {}), disk_delay_ms: diskDelayMs, leader };
        return buildOutput(load, measured.result, { ...about, ...measured.costs, failures: clients.refusals.toJson() });
      } finally {
        clients.close();
      }
    });
  } finally {
    await target.stop();
    folder.remove();
  }
}

/** Measures a scenario on a running Vault-compatible cluster, then removes the mounts and the policy it created. */
export async function benchExternalCluster(
  target: BenchmarkTarget,
  options: ScenarioOptions,
  report: Report,
): Promise<BenchmarkOutput> {
  const admin = await AdminClient.open(target);
  await tearDownScenarios(admin);
  try {
    return await withBenchmarkScenarios(target, [options.scenario], async (getRequests) => {
      const clients = new LoadClientPool(target, getRequests(options.scenario), options);
      try {
        await warmUp(clients, report);
        report(`measuring for ${options.seconds} s`);
        const result = await clients.run(options.seconds * 1000);
        return buildOutput(options, result, { addresses: target.addresses, failures: clients.refusals.toJson() });
      } finally {
        clients.close();
      }
    });
  } finally {
    admin.close();
    await cleanUpTarget(target);
  }
}

/** Sets up the scenarios and runs `use` while a fake Kubernetes API server and, if needed, PostgreSQL are available. */
export async function withBenchmarkScenarios<T>(
  target: BenchmarkTarget,
  wanted: readonly Scenario[],
  use: (getRequests: (scenario: Scenario) => RequestFactory) => Promise<T>,
): Promise<T> {
  const postgresql = wanted.includes('database-creds') ? await startPostgresql() : undefined;
  const reviews = await startTokenReviewServer(await createDevCa({ nowMs: Date.now() }), Date.now());
  const admin = await AdminClient.open(target);
  try {
    return await use(await setUpScenarios(admin, { reviews, postgresql }, wanted));
  } finally {
    admin.close();
    reviews.close();
    await postgresql?.stop();
  }
}

async function startPostgresql(): Promise<DevPostgresql> {
  const postgresql = await startDevPostgresql(18_400);
  if ('missing' in postgresql) throw new Error(`cannot start PostgreSQL: ${postgresql.missing}`);
  return postgresql;
}

async function warmUp(clients: LoadClientPool, report: Report): Promise<void> {
  report(`warming up for ${scenarioWarmUpMs / 1000} s`);
  await clients.run(scenarioWarmUpMs);
}

async function loadWithKill(
  clients: LoadClientPool,
  target: RunningBenchmarkCluster,
  { connections, seconds, report }: ScenarioOptions & { readonly report: Report },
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

async function cleanUpTarget(target: BenchmarkTarget): Promise<void> {
  const admin = await AdminClient.open(target);
  await tearDownScenarios(admin).finally(() => admin.close());
}

function buildOutput({ scenario, ...options }: ScenarioOptions, result: LoadResult, more: object): BenchmarkOutput {
  const summary = summarizeLoadResult(result);
  const size = getBatchSize(scenario);
  const batches = size === 1 ? {} : { batch_size: size, certificates_per_minute: 60 * size * summary.rate_per_second };
  return {
    result: { bench: scenario, ...options, machine: describeMachine(), ...summary, ...batches, ...more },
    curves: [buildLoadTestPlotSeries(scenario, [result])],
  };
}
