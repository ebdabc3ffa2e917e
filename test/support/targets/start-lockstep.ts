import { readFileSync } from 'node:fs';
import { TestCluster, type TestClusterOptions } from '../cluster/test-cluster.ts';
import type { RunningBenchmarkCluster } from './running-target.ts';
import type { BenchmarkTarget } from './target.ts';

export interface LockstepTargetOptions extends TestClusterOptions {
  /** Delay added to each fsync. */
  readonly diskDelayMs?: number | undefined;
}

/** Starts a local Lockstep cluster with TLS, a file audit device and a static seal. */
export async function startLockstep({
  diskDelayMs,
  ...options
}: LockstepTargetOptions): Promise<RunningBenchmarkCluster & { readonly cluster: TestCluster }> {
  const delay = diskDelayMs === undefined ? [] : ['--import', delayModule(diskDelayMs)];
  const nodeArguments = [...(options.nodeArguments ?? []), ...delay];
  const cluster = await TestCluster.start({ ...options, hasTls: true, hasKv: true, nodeArguments });
  return {
    ...(await describeTarget(cluster)),
    cluster,
    killLeader: async () => {
      const leader = await cluster.waitForLeader();
      await leader.process.kill();
      return leader.name;
    },
    stop: async () => {
      await cluster.stop();
      await cluster.close();
    },
  };
}

/** Returns the addresses, the CA and the root token of a running cluster that uses TLS. */
export async function describeTarget(cluster: TestCluster): Promise<BenchmarkTarget> {
  const first = await cluster.waitForLeader();
  return {
    name: 'Lockstep',
    // A single client uses the first address, which is the leader's for OpenBao too.
    addresses: [first, ...cluster.nodes.filter((node) => node !== first)].map((node) => node.http),
    ca: readFileSync(cluster.caFile, 'utf8'),
    token: cluster.rootToken,
  };
}

function delayModule(ms: number): string {
  const module = new URL('./disk-delay.ts', import.meta.url);
  module.searchParams.set('ms', String(ms));
  return module.href;
}
