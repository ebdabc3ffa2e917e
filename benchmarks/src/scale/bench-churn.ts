import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { LoadClientPool } from '../vault/clients.ts';
import type { RequestFactory } from '../vault/scenarios.ts';
import { summarizeLoadResult } from '../vault/summary.ts';
import { setUpExpiringCredentials } from './expiring-credentials.ts';
import { readLargestNodeMemory, readNodeDiskMebibytes } from './node-resources.ts';

/** The cluster's state at one time. Memory and disk use are those of the largest node. */
interface ChurnSample {
  readonly seconds: number;
  readonly tokens: number;
  readonly leases: number;
  readonly certificates: number;
  readonly backlog: number;
  readonly backlog_age_seconds: number;
  readonly anonymous_mib: number;
  readonly disk_mib: number;
}

/** The warm-up and the measurement of the peak rate end before the first credential expires. */
const warmUpMs = 15_000;
const peakMs = 10_000;
const sampleIntervalMs = 20_000;

/** Issues tokens, leases and certificates in equal parts at a fixed rate, and samples the cluster meanwhile. */
export async function benchChurn(
  { minutes, percent }: { readonly minutes: number; readonly percent: number },
  report: (line: string) => void,
): Promise<object> {
  const target = await startLockstep({ nodes: 3 });
  try {
    const requests = await setUpExpiringCredentials(target);
    const peak = await measurePeakRate(target, requests);
    const perSecond = Math.round((peak * percent) / 100);
    report(`the peak rate is ${peak}/s; sending ${perSecond}/s for ${minutes} minutes`);
    const clients = new LoadClientPool(target, requests, { connections: 256, transport: 'http', perSecond });
    const [result, samples] = await Promise.all([
      clients.run(minutes * 60_000).finally(() => clients.close()),
      takeSamples(target.cluster, minutes * 60_000, report),
    ]);
    return {
      bench: 'churn',
      minutes,
      machine: describeMachine(),
      peak_per_second: peak,
      offered_per_second: perSecond,
      ...summarizeLoadResult(result),
      failures: clients.refusals.toJson(),
      samples,
    };
  } finally {
    await target.stop();
  }
}

async function measurePeakRate(target: BenchmarkTarget, requests: RequestFactory): Promise<number> {
  const clients = new LoadClientPool(target, requests, { connections: 64, transport: 'http' });
  await clients.run(warmUpMs);
  return summarizeLoadResult(await clients.run(peakMs).finally(() => clients.close())).rate_per_second;
}

async function takeSamples(
  cluster: TestCluster,
  ms: number,
  report: (line: string) => void,
): Promise<readonly ChurnSample[]> {
  const samples: ChurnSample[] = [];
  const startedMs = performance.now();
  for (let atMs = sampleIntervalMs; atMs <= ms; atMs += sampleIntervalMs) {
    await pause(Math.max(0, startedMs + atMs - performance.now()));
    samples.push({ seconds: atMs / 1_000, ...(await readSample(cluster)) });
    report(JSON.stringify(samples.at(-1)));
  }
  return samples;
}

async function readSample(cluster: TestCluster): Promise<Omit<ChurnSample, 'seconds'>> {
  const leader = await cluster.waitForLeader();
  const metrics = await fetchNodeMetrics(cluster, leader);
  const readAll = (name: string): readonly number[] =>
    [...metrics].filter(([key]) => key.startsWith(`${name}{`)).map(([, value]) => value);
  const countKeys = async (path: string): Promise<number> => {
    const { status, text } = await leader.call('GET', `${path}?list=true`);
    if (status !== 200) throw new Error(`cannot list ${path}: ${text}`);
    const list: { readonly data: { readonly keys: readonly string[] } } = JSON.parse(text);
    return list.data.keys.length;
  };
  return {
    tokens: await countKeys('auth/token/accessors'),
    leases: metrics.get('vault_expire_num_leases') ?? Number.NaN,
    certificates: await countKeys('pki/certs'),
    backlog: readAll('lockstep_expiry_backlog').reduce((sum, count) => sum + count, 0),
    backlog_age_seconds: Math.max(...readAll('lockstep_expiry_backlog_age_seconds')),
    anonymous_mib: readLargestNodeMemory(cluster).anonymous,
    disk_mib: Math.max(...readNodeDiskMebibytes(cluster)),
  };
}
