import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { readThreadCpuSeconds } from '../../support/cpu-time.ts';
import { recordFigure } from '../../support/figures.ts';
import { fetchNodeMetrics } from '../../support/node-metrics.ts';
import { pkiRoleName } from '../../support/pki-cluster.ts';
import {
  type ConnectionMode,
  formatLoad,
  isAllServed,
  type LoadClient,
  type LoadClientOptions,
  type LoadPhase,
  startLoadClient,
} from './load-client.ts';

const overloadFactor = 3;
const clientsAtCapacity = 128;
const recoveryMs = 3_000;

/**
 * Certificates cost much more than a refusal or an accept. Reads cost little more, and arrive several times as fast.
 */
export const workloads = {
  certificates: { path: `pki/issue/${pkiRoleName}`, body: JSON.stringify({ common_name: 'host.test', ttl: '1h' }) },
  reads: { path: 'secret/data/overload', body: undefined },
} as const;

export interface OverloadOptions {
  /** The result of `buildLoadClient`. */
  readonly program: string;
  readonly workload: keyof typeof workloads;
  readonly mode: ConnectionMode;
  readonly seconds: number;
}

/**
 * Offers the leader three times its capacity, while another client and a health check make a few requests from their
 * own addresses. Returns the failed checks.
 */
export async function runOverload(
  cluster: TestCluster,
  { program, workload, mode, seconds }: OverloadOptions,
  report: (line: string) => void,
): Promise<readonly string[]> {
  const name = `${workload}, ${mode} connections`;
  const leader = await cluster.waitForLeader();
  const created = await leader.call('POST', 'auth/token/create', { body: { policies: ['default'], ttl: '1h' } });
  const otherToken: string = JSON.parse(created.text).auth.client_token;
  const ca = readFileSync(cluster.caFile, 'utf8');
  using clients = new DisposableStack();
  const start = (path: string, options: Omit<LoadClientOptions, 'url' | 'ca'>): LoadClient =>
    clients.use(startLoadClient(program, { url: `${leader.http}/v1/${path}`, ca, ...options }));
  const { path, body } = workloads[workload];
  const sender = start(path, { mode, body, token: cluster.rootToken, dialTimeoutSeconds: 2 });
  const bystander = start('auth/token/lookup-self', { mode: 'reused', token: otherToken, localAddress: '127.0.0.2' });
  const prober = start('sys/health?standbyok=true', { mode: 'new', localAddress: '127.0.0.3' });
  report(`${name}: measuring the capacity`);
  await runWithinCapacity(bystander, { clients: 16, connections: 32 });
  const capacity = await measureCapacity(sender);
  const perSecond = Math.round(overloadFactor * capacity);
  // These connections suffice for responses that take one second.
  await runWithinCapacity(sender, { clients: 16, connections: Math.min(3_500, perSecond) });
  const before = await fetchNodeMetrics(cluster, leader);
  report(`  offering ${perSecond} requests per second for ${seconds} s`);
  const readCpuSeconds = (): number => readThreadCpuSeconds(leader.process.pid ?? 0).get('main') ?? Number.NaN;
  const cpuBefore = readCpuSeconds();
  const startMs = performance.now();
  const [load, other, health] = await Promise.all([
    sender.run({ perSecond, seconds }),
    bystander.run({ perSecond: 10, seconds }),
    prober.run({ perSecond: 2, seconds }),
  ]);
  const cpuShare = (1_000 * (readCpuSeconds() - cpuBefore)) / (performance.now() - startMs);
  clients.dispose();
  // The metrics request needs a new connection from the load's address, which a shedding node may close.
  await pause(recoveryMs);
  const after = await fetchNodeMetrics(cluster, leader);
  const hasGrown = (metric: string): boolean => (after.get(metric) ?? 0) > (before.get(metric) ?? 0);
  const ratio = load.goodput / capacity;
  report(`  capacity ${Math.round(capacity)}/s, goodput ${Math.round(100 * ratio)}%: ${formatLoad(load)}`);
  report(`  CPU of the leader's main thread: ${Math.round(100 * cpuShare)}%`);
  report(`  another token: ${formatLoad(other)}`);
  report(`  health checks on new connections: ${formatLoad(health)}`);
  recordFigure(`goodput relative to the capacity, ${name}`, ratio);
  recordFigure(`p99 of served requests, ${name} (ms)`, load.outcomes.served?.p99Ms ?? Number.NaN);
  const checks = {
    'no request was served during the overload': load.goodput === 0,
    'no request or connection was shed': !['lockstep_requests_shed_total', 'lockstep_connections_shed_total'].some(
      hasGrown,
    ),
    'a request failed with another error than 503': load.outcomes.failed !== undefined,
    'a request of another token was not served': !isAllServed(other),
    'a health check was not served': !isAllServed(health),
    'there was an election': hasGrown('lockstep_raft_term'),
  };
  return Object.entries(checks).flatMap(([failure, hasFailed]) => (hasFailed ? [`${name}: ${failure}`] : []));
}

/** Returns the requests served per second in a closed loop, after a warm-up. */
async function measureCapacity(client: LoadClient): Promise<number> {
  await runWithinCapacity(client, { clients: 16, connections: clientsAtCapacity });
  // A cold node can exceed the dial timeout.
  await client.run({ clients: clientsAtCapacity, seconds: 5 });
  return await runWithinCapacity(client, { clients: clientsAtCapacity, seconds: 4 });
}

/** Runs a phase in which the node must serve every request, and returns its goodput. */
async function runWithinCapacity(client: LoadClient, phase: LoadPhase): Promise<number> {
  const result = await client.run(phase);
  if (Object.keys(result.outcomes).length > 0 && !isAllServed(result))
    throw new Error(`requests within the node's capacity failed: ${formatLoad(result)}`);
  return result.goodput;
}
