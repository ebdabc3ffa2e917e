import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { LoadClientPool } from '../vault/clients.ts';
import { type LoadSummary, summarizeLoadResult } from '../vault/summary.ts';
import { restartNode } from './fill-cluster.ts';
import { readLargestNodeMemory } from './node-resources.ts';

interface NamespaceOptions {
  readonly count: number;
  readonly rounds: number;
  readonly seconds: number;
}

interface NamespaceMeasurements {
  readonly namespaces: number;
  /** Time until a killed node has restarted and caught up. */
  readonly start_ms: number;
  /** Time from killing the leader until a request in a namespace succeeds. */
  readonly failover_ms: number;
  /** Memory of the largest node after all nodes have restarted and idled. */
  readonly idle_anonymous_mib: number;
  /** Reads of a secret, each in the next namespace with that namespace's token. */
  readonly read: LoadSummary;
  readonly anonymous_mib_after_reads: number;
}

type Target = Awaited<ReturnType<typeof startLockstep>>;
type Report = (line: string) => void;

const setUpConnections = 64;
const idleMs = 5_000;
const pollIntervalMs = 10;
const failoverTimeoutMs = 60_000;

/** Measures a three-node cluster with one namespace, and then a new cluster with `count` of them. */
export async function benchNamespaces(options: NamespaceOptions, report: Report): Promise<object> {
  const one = await measureCluster({ ...options, count: 1 }, report);
  const many = await measureCluster(options, report);
  const ratio = (key: 'start_ms' | 'failover_ms' | 'idle_anonymous_mib'): number =>
    Number((many[key] / one[key]).toFixed(2));
  const ratios = { start: ratio('start_ms'), failover: ratio('failover_ms'), idle_memory: ratio('idle_anonymous_mib') };
  return { bench: 'namespaces', rounds: options.rounds, machine: describeMachine(), one, many, ratios };
}

async function measureCluster(
  { count, rounds, seconds }: NamespaceOptions,
  report: Report,
): Promise<NamespaceMeasurements> {
  const target = await startLockstep({ nodes: 3 });
  try {
    const { cluster } = target;
    report(`creating ${count} namespaces`);
    const tokens = await createNamespaces(target, count);
    // Restart every node, so that the idle memory excludes the caches and garbage of the set-up.
    for (const node of cluster.nodes) {
      await node.process.stop();
      await restartNode(node);
    }
    await pause(idleMs);
    const idleMib = readLargestNodeMemory(cluster).anonymous;
    const failovers: { readonly failoverMs: number; readonly startMs: number }[] = [];
    for (let round = 0; round < rounds; round++) failovers.push(await killLeader(cluster));
    report(`reading in all namespaces for ${seconds} s`);
    const clients = new LoadClientPool(
      target,
      (n) => ({ method: 'GET', path: `n${n % count}/kv/data/a`, token: tokens[n % count] ?? '' }),
      { connections: 64, transport: 'http' },
    );
    await clients.run(seconds * 1_000);
    return {
      namespaces: count,
      start_ms: median(failovers.map(({ startMs }) => startMs)),
      failover_ms: median(failovers.map(({ failoverMs }) => failoverMs)),
      idle_anonymous_mib: idleMib,
      read: summarizeLoadResult(await clients.run(seconds * 1_000).finally(() => clients.close())),
      anonymous_mib_after_reads: readLargestNodeMemory(cluster).anonymous,
    };
  } finally {
    await target.stop();
  }
}

/** Returns a token for each namespace. */
async function createNamespaces(target: Target, count: number): Promise<readonly string[]> {
  const tokens: string[] = [];
  const policy = 'path "kv/data/*" { capabilities = ["read"] }';
  const work = async (first: number): Promise<void> => {
    const admin = await AdminClient.open(target);
    for (let at = first; at < count; at += setUpConnections) {
      await admin.request('POST', `sys/namespaces/n${at}`);
      await admin.request('POST', `n${at}/sys/mounts/kv`, { type: 'kv-v2' });
      await admin.request('POST', `n${at}/kv/data/a`, { data: { password: `secret of ${at}` } });
      await admin.request('POST', `n${at}/sys/policies/acl/reader`, { policy });
      tokens[at] = await admin.requestField('client_token', 'POST', `n${at}/auth/token/create`, {
        policies: ['reader'],
      });
    }
    admin.close();
  };
  await Promise.all(Array.from({ length: Math.min(count, setUpConnections) }, (_, first) => work(first)));
  return tokens;
}

async function killLeader(cluster: TestCluster): Promise<{ readonly failoverMs: number; readonly startMs: number }> {
  const leader = await cluster.waitForLeader();
  const survivor = cluster.nodes.find((node) => node !== leader) ?? leader;
  const killedMs = performance.now();
  await leader.process.kill();
  while ((await survivor.call('GET', 'n0/kv/data/a').catch(() => undefined))?.status !== 200) {
    if (performance.now() - killedMs > failoverTimeoutMs) throw new Error('no node took over from the leader');
    await pause(pollIntervalMs);
  }
  return { failoverMs: Math.round(performance.now() - killedMs), startMs: await restartNode(leader) };
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
