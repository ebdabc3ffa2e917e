import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { LoadClientPool } from '../vault/clients.ts';
import type { RequestFactory } from '../vault/scenarios.ts';
import { summarizeLoadResult } from '../vault/summary.ts';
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

const ttl = '30s';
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
    const requests = await setUpChurn(target);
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

async function setUpChurn(target: BenchmarkTarget): Promise<RequestFactory> {
  const { token } = target;
  const admin = await AdminClient.open(target);
  try {
    const key = { key_type: 'ec', key_bits: 256 };
    await admin.request('POST', 'sys/mounts/pki', { type: 'pki' });
    await admin.request('POST', 'pki/root/generate/internal', { common_name: 'Root', ttl: '720h', ...key });
    await admin.request('POST', 'pki/roles/churn', { allow_any_name: true, ttl, ...key });
    const tidy = { enabled: true, tidy_cert_store: true, interval_duration: '60s', safety_buffer: '1s' };
    await admin.request('POST', 'pki/config/auto-tidy', tidy);
    await admin.request('POST', 'sys/mounts/ssh', { type: 'ssh', config: { default_lease_ttl: ttl } });
    await admin.request('POST', 'ssh/roles/churn', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
    await admin.request('POST', 'sys/auth/approle', { type: 'approle' });
    await admin.request('POST', 'auth/approle/role/churn', { token_ttl: ttl });
    const role_id = await admin.requestField('role_id', 'GET', 'auth/approle/role/churn/role-id');
    const secret_id = await admin.requestField('secret_id', 'POST', 'auth/approle/role/churn/secret-id');
    return (n) => {
      if (n % 3 === 0) return { method: 'POST', path: 'auth/approle/login', data: { role_id, secret_id }, token: '' };
      if (n % 3 === 1) return { method: 'POST', path: 'ssh/creds/churn', data: { ip: '127.0.0.1' }, token };
      return { method: 'POST', path: 'pki/issue/churn', data: { common_name: `n${n}.test` }, token };
    };
  } finally {
    admin.close();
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
