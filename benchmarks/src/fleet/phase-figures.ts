import type { Client } from '@lockstep/client/client';
import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import { countAuditBytes } from '@lockstep/test/support/cluster/audit-reader';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { readCpuSeconds, readPreciseCpuSeconds } from '@lockstep/test/support/cpu-time';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { pause, waitUntil } from '@lockstep/test/support/wait';
import type { FleetCounts } from './agent-process.ts';
import type { FleetProcesses } from './fleet-processes.ts';

export interface MeasuredFleet {
  readonly cluster: TestCluster;
  readonly root: Client;
  readonly fleet: FleetProcesses;
  readonly hosts: number;
}

/** What a phase has measured itself. */
export interface PhaseResult {
  /** The seconds until each goal. A period of fixed length has none. */
  readonly times?: { readonly [name: string]: number };
  /** False if the phase timed out before it reached its goals. */
  readonly isComplete: boolean;
}

const labels = [
  ['seconds', 'Seconds'],
  ['node_cpu_ms_per_host', 'Node CPU ms per host'],
  ['node_cores', 'Node cores'],
  ['http_requests_per_host', 'Requests per host'],
  ['start_requests_per_host', '  of those, to start'],
  ['connections_per_host', 'Connections per host'],
  ['start_connections_per_host', '  of those, to start'],
  ['items_per_host', 'Items per host'],
  ['state_reads_per_host', 'State reads per host'],
  ['keys_written_per_host', 'Keys written per host'],
  ['uses_per_host', 'Uses stored per host'],
  ['log_entries_per_host', 'Log entries per host'],
  ['audit_kb_per_host', 'Audit kB per host'],
  ['shed_requests', 'Shed requests'],
  ['shed_connections', 'Shed connections'],
  ['elections', 'Elections'],
  ['agent_errors', 'Agent errors'],
  ['svids', 'New SVIDs'],
  ['expired_credentials', 'Expired credentials'],
  ['generator_cpu_ms_per_host', 'Generator CPU ms per host'],
  ['generator_busy_percent', 'Generator busy %'],
  ['generator_loop_delay_ms', "Generator's longest delay ms"],
] as const;

export type PhaseFigures = { readonly [name in (typeof labels)[number][0]]: number } & {
  readonly is_complete: boolean;
  readonly is_limited_by_generator: boolean;
  /** The time for which the costs were counted. Unlike `seconds`, it includes the last reports and uses. */
  readonly counted_seconds: number;
  /** The successful batches and deliveries of hosts that had started. If nothing changes, each is a poll. */
  readonly polls: number;
  readonly connections_open: number;
  readonly requests_by_kind: { readonly [kind: string]: number };
};

const pollKind = /^running sys\/(batch|hosts\/self\/deliver) 2/;
/** A host reports a delivery within a second. The costs of a phase include that report, and its duration does not. */
const reportWaitMs = 2_000;
/** Beyond either limit, the hosts of a process wait for each other. The delay is half of an attempt's timeout. */
const generatorLimits = { utilization: 0.85, loopDelayMs: 2_500 };

/** Runs a phase, and returns its costs. They omit the work of a node that the phase has killed. */
export async function measurePhase(
  { cluster, root, fleet, hosts }: MeasuredFleet,
  run: () => Promise<PhaseResult>,
): Promise<PhaseFigures> {
  const before = await readCosts(cluster, fleet, await fleet.count({ startsPhase: true }));
  const startedMs = performance.now();
  const { times, isComplete } = await run();
  const seconds = roundToHundredths((performance.now() - startedMs) / 1_000);
  const { utilization, loopDelayMs } = await fleet.count();
  if (isComplete && times !== undefined) await pause(reportWaitMs);
  if (isComplete) await storeUses(root);
  const counts = await fleet.count();
  const costs = subtractCosts(await readCosts(cluster, fleet, counts), before);
  const countedSeconds = (performance.now() - startedMs) / 1_000;
  const { expired } = await fleet.count({ countsExpired: true });

  const total = (name: string): number => costs[name] ?? Number.NaN;
  const perHost = (name: string, factor = 1): number => roundToHundredths((total(name) * factor) / hosts);
  const polls = Object.entries(counts.requestsByKind).filter(([kind]) => pollKind.test(kind));
  return {
    seconds,
    ...times,
    is_complete: isComplete,
    counted_seconds: roundToHundredths(countedSeconds),
    node_cpu_ms_per_host: perHost('node_cpu_seconds', 1_000),
    node_cores: Number((total('node_cpu_seconds') / countedSeconds).toFixed(3)),
    http_requests_per_host: perHost('http_requests'),
    start_requests_per_host: perHost('start_requests'),
    connections_per_host: perHost('connections'),
    start_connections_per_host: perHost('start_connections'),
    polls: polls.reduce((sum, [, count]) => sum + count, 0),
    items_per_host: perHost('items'),
    state_reads_per_host: perHost('state_reads'),
    keys_written_per_host: perHost('keys_written'),
    uses_per_host: perHost('uses'),
    log_entries_per_host: perHost('log_entries'),
    audit_kb_per_host: perHost('audit_bytes', 0.001),
    shed_requests: total('shed_requests'),
    shed_connections: total('shed_connections'),
    elections: total('elections'),
    agent_errors: total('agent_errors'),
    svids: total('svids'),
    expired_credentials: expired + total('expired_svids'),
    generator_cpu_ms_per_host: perHost('generator_cpu_seconds', 1_000),
    generator_busy_percent: Math.round(100 * utilization),
    generator_loop_delay_ms: Math.round(loopDelayMs),
    is_limited_by_generator: utilization > generatorLimits.utilization || loopDelayMs > generatorLimits.loopDelayMs,
    connections_open: counts.connectionsOpen,
    requests_by_kind: counts.requestsByKind,
  };
}

/** The hosts pause for less than any of their timeouts. The nodes first finish the requests that they have. */
const idleSamples = { count: 4, drainMs: 400, measureMs: 1_000, resumeMs: 1_000 };

/**
 * Returns the cores that the nodes use while the hosts send nothing, in the quietest of some pauses. Before the start,
 * the nodes would use more, because V8 has not optimized their code.
 */
export async function measureIdleCores({ cluster, fleet }: MeasuredFleet): Promise<number> {
  const { count, drainMs, measureMs, resumeMs } = idleSamples;
  let cores = Infinity;
  for (let sample = 0; sample < count; sample++) {
    await fleet.pause(drainMs + measureMs);
    await pause(drainMs);
    const beforeSeconds = readNodeCpuSeconds(cluster);
    await pause(measureMs);
    cores = Math.min(cores, ((readNodeCpuSeconds(cluster) - beforeSeconds) * 1_000) / measureMs);
    await pause(resumeMs);
  }
  return Number(cores.toFixed(3));
}

/** A node stores the contacts of the last polls within this time (`contactWriteIntervalMs`). */
const lastWriteMs = 5_500;
const subscribedSampleMs = 10_000;

/**
 * Returns the cores that the nodes use while the hosts keep their subscriptions, but do not poll.
 *
 * @param steadyMs - The length of the steady period. A short one also shortens this measurement.
 */
export async function measureSubscribedCores({ cluster, fleet }: MeasuredFleet, steadyMs: number): Promise<number> {
  const drainMs = Math.min(lastWriteMs, steadyMs);
  const measureMs = Math.min(subscribedSampleMs, steadyMs);
  await fleet.hold(drainMs + measureMs);
  await pause(drainMs);
  const beforeSeconds = readNodeCpuSeconds(cluster);
  await pause(measureMs);
  const cores = ((readNodeCpuSeconds(cluster) - beforeSeconds) * 1_000) / measureMs;
  // The delayed polls must not count toward the next phase.
  await pause(drainMs);
  return Number(cores.toFixed(3));
}

function readNodeCpuSeconds(cluster: TestCluster): number {
  return cluster.nodes.reduce((sum, node) => sum + readPreciseCpuSeconds(node.process.pid ?? 0), 0);
}

/** A node that still has uses after this time ends its flush (`useFlushDurationMsMax`). */
const flushMsMax = 1_500;

/**
 * Waits until the nodes have stored their uses, which they otherwise do in the background. An access report first
 * flushes every node. This one then fails at little cost, because its path has no mount.
 */
async function storeUses(root: Client): Promise<void> {
  await waitUntil(async () => {
    const startedMs = performance.now();
    const outcome = await root.request('read', 'sys/access/path', { path: 'no-mount/secret' });
    const hasFlushed = outcome.kind === 'refused' && outcome.code === 'not-found';
    return hasFlushed && performance.now() - startedMs < flushMsMax;
  }, 'the nodes have stored their uses');
}

/** Formats a table with a column for each phase. */
export function formatPhases(phases: ReadonlyMap<string, PhaseFigures>): string {
  const rows = labels.map(([name, label]) => [label, ...[...phases.values()].map((figures) => String(figures[name]))]);
  const counts = [...phases.values()].map((figures) => figures.requests_by_kind);
  for (const kind of new Set(counts.flatMap(Object.keys).toSorted()))
    rows.push([kind, ...counts.map((byKind) => String(byKind[kind] ?? 0))]);
  const lines = [formatMultiColumnTable(['', ...phases.keys()], rows)];
  for (const [name, figures] of phases) {
    if (!figures.is_complete) lines.push(`${name} did not finish within --timeout.`);
    if (figures.is_limited_by_generator)
      lines.push(`The generator was the limit in ${name}. Use more cores and --processes, or fewer --hosts.`);
  }
  return lines.join('\n');
}

/** Cumulative costs by name, for each running process. */
type Costs = ReadonlyMap<string, { readonly [name: string]: number }>;

async function readCosts(cluster: TestCluster, fleet: FleetProcesses, counts: FleetCounts): Promise<Costs> {
  const generatorSeconds = fleet.children.reduce((sum, { pid = 0 }) => sum + (readCpuSeconds(pid) ?? 0), 0);
  const costs = new Map<string, { readonly [name: string]: number }>();
  let commitIndex = 0;
  for (const node of cluster.nodes.filter(({ process }) => process.isRunning)) {
    const metrics = [...(await waitUntil(() => fetchNodeMetrics(cluster, node).catch(() => undefined), 'metrics'))];
    const sum = (prefix: string): number =>
      metrics.reduce((total, [name, value]) => total + (name.startsWith(prefix) ? value : 0), 0);
    commitIndex = Math.max(commitIndex, sum('lockstep_raft_commit_index'));
    costs.set(node.name, {
      items: sum('lockstep_requests_total'),
      state_reads: sum('vault_barrier_get_count'),
      keys_written: sum('vault_barrier_put_count'),
      uses: sum('lockstep_uses_written_total'),
      audit_bytes: countAuditBytes(node.auditFile),
      shed_requests: sum('lockstep_requests_shed_total'),
      shed_connections: sum('lockstep_connections_shed_total'),
      elections: sum('lockstep_raft_elections_total'),
      node_cpu_seconds: readCpuSeconds(node.process.pid ?? 0) ?? 0,
    });
  }
  return costs.set('cluster', { log_entries: commitIndex }).set('generator', {
    http_requests: counts.httpRequests,
    start_requests: counts.startRequests,
    connections: counts.connectionsOpened,
    start_connections: counts.startConnections,
    generator_cpu_seconds: generatorSeconds,
    agent_errors: counts.failures,
    svids: counts.svids,
    expired_svids: counts.lapses,
  });
}

/** Sums the increase of each cost over the processes that still run. */
function subtractCosts(after: Costs, before: Costs): { readonly [name: string]: number } {
  const totals = new Map<string, number>();
  for (const [owner, costs] of after)
    for (const [name, value] of Object.entries(costs))
      totals.set(name, roundToHundredths((totals.get(name) ?? 0) + value - (before.get(owner)?.[name] ?? 0)));
  return Object.fromEntries(totals);
}
