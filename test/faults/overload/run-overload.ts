import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { readThreadCpuSeconds } from '../../support/cpu-time.ts';
import { recordFigure } from '../../support/figures.ts';
import { fetchNodeMetrics } from '../../support/node-metrics.ts';
import { pkiRoleName } from '../../support/pki-cluster.ts';
import type { BystanderOptions, BystanderResult } from './bystander-worker.ts';
import { type ConnectionMode, ConnectionPool, encodeRequest } from './connection-pool.ts';
import { formatLoad, measureCapacity, offerLoad } from './offer-load.ts';

const overloadFactor = 3;
const clientsAtCapacity = 128;
const recoveryMs = 3_000;

/**
 * Offers the leader three times its capacity in certificate requests, while another client makes a few requests of its
 * own. Returns the failed checks.
 */
export async function runOverload(
  cluster: TestCluster,
  { mode, seconds }: { readonly mode: ConnectionMode; readonly seconds: number },
  report: (line: string) => void,
): Promise<readonly string[]> {
  const leader = await cluster.waitForLeader();
  const created = await leader.call('POST', 'auth/token/create', { body: { policies: ['default'], ttl: '1h' } });
  const otherToken: string = JSON.parse(created.text).auth.client_token;
  const target = { port: Number(leader.http.split(':').at(-1)), ca: readFileSync(cluster.caFile, 'utf8') };
  const pool = new ConnectionPool({ ...target, mode, localAddress: '127.0.0.1' });
  const issue = encodeRequest(`pki/issue/${pkiRoleName}`, cluster.rootToken, { common_name: 'host.test', ttl: '1h' });
  const lookUp = encodeRequest('auth/token/lookup-self', otherToken);
  report(`${mode}: opening connections`);
  await pool.open(mode === 'new' ? 0 : clientsAtCapacity + 16, lookUp);
  const workerData: BystanderOptions = { target, token: otherToken, seconds };
  const bystander = new Worker(new URL('./bystander-worker.ts', import.meta.url), { workerData });
  await once(bystander, 'message');
  const send = (): ReturnType<ConnectionPool['send']> => pool.send(issue);
  report(`${mode}: measuring the capacity`);
  await measureCapacity(send, clientsAtCapacity, 3);
  const capacity = await measureCapacity(send, clientsAtCapacity, 4);
  // These connections suffice for responses that take one second.
  if (mode === 'reused') await pool.open(Math.min(3_500, overloadFactor * capacity), lookUp);
  const before = await fetchNodeMetrics(cluster, leader);
  report(`${mode}: offering ${Math.round(overloadFactor * capacity)} requests per second for ${seconds} s`);
  const readCpuSeconds = (): number => readThreadCpuSeconds(leader.process.pid ?? 0).get('main') ?? Number.NaN;
  const cpuBefore = readCpuSeconds();
  bystander.postMessage('start', []);
  const observed = new Promise<BystanderResult>((resolve, reject) => {
    bystander.once('message', resolve).once('error', reject);
  });
  const [load, { other, health }] = await Promise.all([offerLoad(send, overloadFactor * capacity, seconds), observed]);
  pool.close();
  // The metrics request needs a new connection from the load's address, which a shedding node may close.
  await pause(recoveryMs);
  const after = await fetchNodeMetrics(cluster, leader);
  const increase = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);
  const issued = increase('lockstep_requests_total{operation="write",transport="http",code="ok"}');
  const ratio = load.goodput / capacity;
  report(`${mode}: capacity ${Math.round(capacity)}/s, goodput ${Math.round(100 * ratio)}%, ${formatLoad(load)}`);
  report(`  CPU of the leader's main thread: ${Math.round((100 * (readCpuSeconds() - cpuBefore)) / seconds)}%`);
  if (load.counts.has('shed')) report(`  p99 of shed requests: ${Math.round(load.shedLatencies.quantile(0.99))} ms`);
  report(`  undelivered certificates: ${issued - (load.counts.get('served') ?? 0)}`);
  report(`  another token: ${other.summary}`);
  report(`  health checks on new connections: ${health.summary}`);
  recordFigure(`goodput relative to the capacity, ${mode} connections`, ratio);
  recordFigure(`p99 of served requests, ${mode} connections (ms)`, load.latencies.quantile(0.99));
  const checks = {
    'no request was served during the overload': load.goodput === 0,
    'no request or connection was shed': !load.counts.has('shed') && !load.counts.has('closed'),
    'a request failed with another error than 503': load.counts.has('failed'),
    'a request of another token was not served': !other.isServed,
    'a health check was not served': !health.isServed,
    'there was an election': increase('lockstep_raft_term') > 0,
  };
  return Object.entries(checks).flatMap(([failure, hasFailed]) => (hasFailed ? [`${mode}: ${failure}`] : []));
}
