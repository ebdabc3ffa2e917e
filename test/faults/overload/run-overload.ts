import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { readThreadCpuSeconds } from '../../support/cpu-time.ts';
import { fetchNodeMetrics } from '../../support/node-metrics.ts';
import { pkiRoleName } from '../../support/pki-cluster.ts';
import { type ConnectionMode, ConnectionPool, encodeRequest } from './connection-pool.ts';
import { measureCapacity, type OfferedLoad, offerLoad } from './offer-load.ts';

const overloadFactor = 3;
const goodputRatioMin = 0.8;
const p99MsMax = 1_000;
const clientsAtCapacity = 128;
const recoveryMs = 3_000;

/**
 * Offers the leader three times its capacity in certificate requests, while another client makes a few requests of its
 * own. Returns the failed checks.
 */
export async function runOverload(
  cluster: DevCluster,
  { mode, seconds }: { readonly mode: ConnectionMode; readonly seconds: number },
  report: (line: string) => void,
): Promise<readonly string[]> {
  const leader = await cluster.waitForLeader();
  const created = await cluster.call(leader, 'POST', 'auth/token/create', { policies: ['default'], ttl: '1h' });
  const otherToken: string = JSON.parse(created.text).auth.client_token;
  const target = { port: Number(leader.http.split(':').at(-1)), ca: readFileSync(cluster.files.caFile, 'utf8') };
  const pool = new ConnectionPool({ ...target, mode, localAddress: '127.0.0.1' });
  const established = new ConnectionPool({ ...target, mode: 'reused', localAddress: '127.0.0.2' });
  const probes = new ConnectionPool({ ...target, mode: 'new', localAddress: '127.0.0.3' });
  const issue = encodeRequest(`pki/issue/${pkiRoleName}`, cluster.rootToken, { common_name: 'host.test', ttl: '1h' });
  const lookUp = encodeRequest('auth/token/lookup-self', otherToken);
  report(`${mode}: opening connections`);
  await pool.open(mode === 'new' ? 0 : clientsAtCapacity + 16, lookUp);
  await established.open(32, lookUp);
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
  const [load, other, health] = await Promise.all([
    offerLoad(send, overloadFactor * capacity, seconds),
    offerLoad(() => established.send(lookUp), 10, seconds),
    offerLoad(() => probes.send(encodeRequest('sys/health?standbyok=true', '')), 2, seconds),
  ]);
  pool.close();
  established.close();
  // The metrics request needs a new connection from the load's address, which a shedding node may close.
  await pause(recoveryMs);
  const after = await fetchNodeMetrics(cluster, leader);
  const increase = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);
  const issued = increase('lockstep_requests_total{operation="write",transport="http",code="ok"}');
  const ratio = load.goodput / capacity;
  report(`${mode}: capacity ${Math.round(capacity)}/s, goodput ${Math.round(100 * ratio)}%, ${formatLoad(load)}`);
  report(`  CPU of the leader's main thread: ${Math.round((100 * (readCpuSeconds() - cpuBefore)) / seconds)}%`);
  report(`  undelivered certificates: ${issued - (load.counts.get('served') ?? 0)}`);
  report(`  another token: ${formatLoad(other)}`);
  report(`  health checks on new connections: ${formatLoad(health)}`);
  const checks = {
    'the goodput fell below 80% of the capacity': ratio < goodputRatioMin,
    'the p99 of served requests exceeded one second': load.latencies.quantile(0.99) > p99MsMax,
    'a request failed with another error than 503': load.counts.has('failed'),
    'a request of another token was not served': [...other.counts.keys()].join() !== 'served',
    'a health check was not served': [...health.counts.keys()].join() !== 'served',
    'there was an election': increase('lockstep_raft_term') > 0,
  };
  return Object.entries(checks).flatMap(([failure, hasFailed]) => (hasFailed ? [`${mode}: ${failure}`] : []));
}

function formatLoad({ counts, latencies }: OfferedLoad): string {
  const outcomes = [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(', ');
  return `p50 ${Math.round(latencies.quantile(0.5))} ms, p99 ${Math.round(latencies.quantile(0.99))} ms (${outcomes})`;
}
