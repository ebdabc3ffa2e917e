import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { BenchmarkTarget, VaultRequest } from '@lockstep/test/support/targets/target';
import { FailureCounts, HttpSender } from '../vault/sender.ts';
import { readLargestNodeMemory } from './node-resources.ts';

export interface ClusterContents {
  readonly certificates: number;
  readonly leases: number;
}

/** The largest memory use of a node after `records` certificates and leases were stored. */
interface FillSample {
  readonly records: number;
  readonly anonymous_mib: number;
}

type Target = BenchmarkTarget & { readonly cluster: TestCluster };

const certificatesPerRequest = 100;
const recordsPerSample = 50_000;
const pollIntervalMs = 100;
const readyTimeoutMs = 30 * 60_000;
const ttl = '720h';

/**
 * Stores certificates and leases that stay valid for a month. One follower is stopped meanwhile, and afterwards
 * catches up from a snapshot.
 */
export async function fillCluster(
  target: Target,
  { certificates, leases }: ClusterContents,
  report: (line: string) => void,
): Promise<{ readonly samples: readonly FillSample[]; readonly catch_up: CatchUpResult }> {
  const { cluster, token } = target;
  await mountEngines(target);
  const leader = await cluster.waitForLeader();
  const follower = cluster.nodes.find((node) => node !== leader);
  if (follower === undefined) throw new Error('expected a follower');
  await follower.process.stop();
  const samples: FillSample[] = [];
  let records = 0;
  const count = (added: number): void => {
    records += added;
    if (records < (samples.length + 1) * recordsPerSample) return;
    samples.push({ records, anonymous_mib: readLargestNodeMemory(cluster).anonymous });
    report(`${records} of ${certificates + leases} records; ${samples.at(-1)?.anonymous_mib} MiB`);
  };
  const atLeader = { ...target, addresses: [leader.http] };
  await sendAll(atLeader, {
    requests: Math.ceil(certificates / certificatesPerRequest),
    connections: 2,
    build: (n) => ({ method: 'POST', path: 'stored-pki/issue-many/fill', data: buildCertificateBatch(n), token }),
    onApplied: () => count(certificatesPerRequest),
  });
  await sendAll(atLeader, {
    requests: leases,
    connections: 128,
    build: () => ({ method: 'POST', path: 'stored-ssh/creds/fill', data: { ip: '127.0.0.1' }, token }),
    onApplied: () => count(1),
  });
  report(`${follower.name} is catching up`);
  return { samples, catch_up: await measureCatchUp(cluster, follower) };
}

interface CatchUpResult {
  readonly seconds: number;
  readonly elections: number;
  /** The largest memory use of any node meanwhile. */
  readonly peak_anonymous_mib: number;
}

async function measureCatchUp(cluster: TestCluster, follower: TestNode): Promise<CatchUpResult> {
  const leader = await cluster.waitForLeader();
  const readTerm = async (): Promise<number> =>
    (await fetchNodeMetrics(cluster, leader)).get('lockstep_raft_term') ?? Number.NaN;
  const termBefore = await readTerm();
  let peakMib = 0;
  const sampler = setInterval(() => {
    peakMib = Math.max(peakMib, readLargestNodeMemory(cluster).anonymous);
  }, 1_000);
  const ms = await restartNode(follower).finally(() => clearInterval(sampler));
  return { seconds: Math.round(ms / 1_000), elections: (await readTerm()) - termBefore, peak_anonymous_mib: peakMib };
}

/** Starts a stopped node, and returns the milliseconds until it is unsealed and has caught up. */
export async function restartNode(node: TestNode): Promise<number> {
  const startedMs = performance.now();
  node.spawn();
  while ((await node.call('GET', 'sys/health?standbyok=true').catch(() => undefined))?.status !== 200) {
    if (!node.process.isRunning || performance.now() - startedMs > readyTimeoutMs)
      throw new Error(`${node.name} did not become ready; see ${node.logFile}`);
    await pause(pollIntervalMs);
  }
  return Math.round(performance.now() - startedMs);
}

async function mountEngines(target: Target): Promise<void> {
  const admin = await AdminClient.open(target);
  try {
    await admin.request('POST', 'sys/mounts/stored-pki', { type: 'pki', config: { max_lease_ttl: '8760h' } });
    const key = { key_type: 'ec', key_bits: 256 };
    await admin.request('POST', 'stored-pki/root/generate/internal', { common_name: 'Root', ttl: '8760h', ...key });
    await admin.request('POST', 'stored-pki/roles/fill', { allow_any_name: true, ttl, ...key });
    await admin.request('POST', 'sys/mounts/stored-ssh', { type: 'ssh', config: { default_lease_ttl: ttl } });
    const role = { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' };
    await admin.request('POST', 'stored-ssh/roles/fill', role);
  } finally {
    admin.close();
  }
}

function buildCertificateBatch(n: number): NonNullable<VaultRequest['data']> {
  return { requests: Array.from({ length: certificatesPerRequest }, (_, at) => ({ common_name: `n${n}-${at}.test` })) };
}

const failuresMax = 1_000;

/** Sends requests until `requests` of them have been applied. */
async function sendAll(
  target: BenchmarkTarget,
  load: {
    readonly requests: number;
    readonly connections: number;
    readonly build: (n: number) => VaultRequest;
    readonly onApplied: () => void;
  },
): Promise<void> {
  const failures = new FailureCounts();
  let started = 0;
  let failed = 0;
  const work = async (sender: HttpSender): Promise<void> => {
    while (started < load.requests) {
      const request = load.build(started++);
      while ((await sender.send(request)) !== 'applied')
        if (++failed > failuresMax) throw new Error(`too many failures: ${JSON.stringify(failures.toJson())}`);
      load.onApplied();
    }
    sender.close();
  };
  await Promise.all(Array.from({ length: load.connections }, () => work(new HttpSender(target, 0, failures))));
}
