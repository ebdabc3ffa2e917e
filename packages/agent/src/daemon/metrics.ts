// Serves the agent's status in the Prometheus text format.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { ItemStatus, WorkloadStatus } from '../workload/options.ts';
import { controlTimeoutMs, metricsConnectionsMax } from './limits.ts';

/**
 * Time for which the metrics are reused. One read from a socket can hold thousands of requests, which would block
 * renewals.
 */
const metricsCacheMs = 1_000;

export interface AgentStatus {
  /** What belongs to the agent itself: `login`, `configuration` and `revocation`. */
  readonly items: readonly ItemStatus[];
  readonly workloads: readonly WorkloadStatus[];
  /** Undefined for the CSI driver, which has no login of its own. */
  readonly isLoggedIn?: boolean;
  /** True while the agent applies a new configuration, so that `workloads` may describe the old one. */
  readonly isReloading?: boolean;
}

/** Serves `/metrics` without TLS or authentication, and returns a function that stops it. */
export async function serveMetrics(
  { host, port }: { readonly host: string; readonly port: number },
  getStatus: () => AgentStatus,
): Promise<() => void> {
  let cached = { body: Buffer.alloc(0), expiresMs: -Infinity };
  const getBody = (): Buffer => {
    if (performance.now() >= cached.expiresMs)
      cached = { body: Buffer.from(formatMetrics(getStatus())), expiresMs: performance.now() + metricsCacheMs };
    return cached.body;
  };
  const server = createServer((request, response) => {
    if (request.url?.split('?')[0] !== '/metrics') response.writeHead(404).end();
    else response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(getBody());
  });
  server.maxConnections = metricsConnectionsMax;
  server.timeout = controlTimeoutMs;
  await once(server.listen({ host, port }), 'listening');
  // A failure to accept affects one scrape.
  server.on('error', () => undefined);
  return () => server.close().closeAllConnections();
}

export type Sample = readonly [labels: string, value: number];

function formatMetrics(status: AgentStatus): string {
  const items = [{ name: '', items: status.items }, ...status.workloads].flatMap(({ name, items }) =>
    items.map((item) => ({ ...item, labels: `{workload=${JSON.stringify(name)},item=${JSON.stringify(item.name)}}` })),
  );
  const ready = status.workloads.map(
    ({ name, isReady }): Sample => [`{workload=${JSON.stringify(name)}}`, Number(isReady)],
  );
  const expiries = items.flatMap(({ labels, expiresMs }): Sample[] =>
    expiresMs === undefined ? [] : [[labels, expiresMs / 1_000]],
  );
  return [
    formatFamily(
      'lockstep_agent_workload_ready',
      'Whether every file is current, the reload has not failed, and any health check passes.',
      ready,
    ),
    formatFamily('lockstep_agent_expiry_timestamp_seconds', 'When a certificate, token or lease expires.', expiries),
    formatFamily(
      'lockstep_agent_failing',
      'Whether the last attempt failed.',
      items.map(({ labels, error }) => [labels, Number(error !== undefined)]),
    ),
    formatFamily(
      'lockstep_agent_failures_total',
      'Failed attempts.',
      items.map(({ labels, failures }) => [labels, failures]),
    ),
    formatFamily('process_resident_memory_bytes', 'Resident memory.', [['', process.memoryUsage.rss()]]),
  ].join('');
}

/** Formats the samples of one metric. A name that ends with `_total` is a counter, and any other a gauge. */
export function formatFamily(name: string, help: string, samples: readonly Sample[]): string {
  const lines = samples.map(([labels, value]) => `${name}${labels} ${value}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n${lines.join('')}`;
}
