import { statSync } from 'node:fs';
import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { pause } from '@lockstep/test/support/wait';
import type { FleetCounts } from './agent-process.ts';
import type { FleetProcesses } from './fleet-processes.ts';

/** What a phase has measured itself, such as the seconds until each goal. It is empty for a period of fixed length. */
export type PhaseTimes = { readonly [name: string]: number };

const labels = [
  ['seconds', 'Seconds'],
  ['http_requests_per_host', 'Requests per host'],
  ['start_requests_per_host', 'Of those, to start'],
  ['items_per_host', 'Items per host'],
  ['audit_kb_per_host', 'Audit kB per host'],
  ['node_cpu_ms_per_host', 'Node CPU ms per host'],
  ['agent_cpu_ms_per_host', 'Agent CPU ms per host'],
  ['shed_requests', 'Shed requests'],
  ['shed_connections', 'Shed connections'],
  ['elections', 'Elections'],
  ['agent_errors', 'Agent errors'],
  ['svids', 'New SVIDs'],
  ['expired_credentials', 'Expired credentials'],
  ['agent_busy_percent', 'Agents busy %'],
  ['agent_loop_delay_ms', "Agents' longest delay ms"],
] as const;

export type PhaseFigures = { readonly [name in (typeof labels)[number][0]]?: number } & {
  readonly is_limited_by_agents: boolean;
  readonly connections_open: number;
  readonly requests_by_kind: { readonly [kind: string]: number };
};

/** A host reports a delivery within a second. The costs of a phase include that report, and its duration does not. */
const reportWaitMs = 2_000;
/** Beyond either limit, the agents of a process wait for each other. The delay is half of an attempt's timeout. */
const agentLimits = { utilization: 0.85, loopDelayMs: 2_500 };

/** Runs a phase, and returns its costs. They omit the work of a node that the phase has killed. */
export async function measurePhase(
  cluster: TestCluster,
  fleet: FleetProcesses,
  hosts: number,
  run: () => Promise<PhaseTimes>,
): Promise<PhaseFigures> {
  const before = await readCosts(cluster, fleet, await fleet.count({ startsPhase: true }));
  const startedMs = performance.now();
  const times = await run();
  const seconds = roundToHundredths((performance.now() - startedMs) / 1_000);
  const { utilization, loopDelayMs } = await fleet.count();
  if (Object.keys(times).length > 0) await pause(reportWaitMs);
  const counts = await fleet.count();
  const costs = subtractCosts(await readCosts(cluster, fleet, counts), before);
  const { expired } = await fleet.count({ countsExpired: true });
  const perHost = (name: string, factor = 1): number =>
    roundToHundredths(((costs[name] ?? Number.NaN) * factor) / hosts);
  return {
    seconds,
    ...times,
    ...costs,
    http_requests_per_host: perHost('http_requests'),
    start_requests_per_host: perHost('start_requests'),
    items_per_host: perHost('items'),
    audit_kb_per_host: perHost('audit_bytes', 0.001),
    node_cpu_ms_per_host: perHost('node_cpu_seconds', 1_000),
    agent_cpu_ms_per_host: perHost('agent_cpu_seconds', 1_000),
    expired_credentials: expired + (costs['expired_svids'] ?? Number.NaN),
    agent_busy_percent: Math.round(100 * utilization),
    agent_loop_delay_ms: Math.round(loopDelayMs),
    is_limited_by_agents: utilization > agentLimits.utilization || loopDelayMs > agentLimits.loopDelayMs,
    connections_open: counts.connectionsOpen,
    requests_by_kind: counts.requestsByKind,
  };
}

/** Formats a table with a column for each phase. */
export function formatPhases(phases: ReadonlyMap<string, PhaseFigures>): string {
  const rows = labels.map(([name, label]) => [label, ...[...phases.values()].map((figures) => String(figures[name]))]);
  const counts = [...phases.values()].map((figures) => figures.requests_by_kind);
  for (const kind of new Set(counts.flatMap(Object.keys).toSorted()))
    rows.push([kind, ...counts.map((byKind) => String(byKind[kind] ?? 0))]);
  const table = formatMultiColumnTable(['', ...phases.keys()], rows);
  const limited = [...phases].flatMap(([name, figures]) => (figures.is_limited_by_agents ? name : []));
  if (limited.length === 0) return table;
  return `${table}\nThe benchmark's own agents were the limit in ${limited.join(', ')}.
To make the nodes the limit, use fewer --hosts with --busy-loops, or more cores and --processes.`;
}

/** Cumulative costs by name, for each running process. */
type Costs = ReadonlyMap<string, { readonly [name: string]: number }>;

async function readCosts(cluster: TestCluster, fleet: FleetProcesses, counts: FleetCounts): Promise<Costs> {
  const { failures, lapses, connectionsOpened, httpRequests, startRequests, svids } = counts;
  const agentSeconds = fleet.children.reduce((sum, { pid = 0 }) => sum + (readCpuSeconds(pid) ?? 0), 0);
  const costs = new Map<string, { readonly [name: string]: number }>();
  let commitIndex = 0;
  for (const node of cluster.nodes.filter(({ process }) => process.isRunning)) {
    const metrics = [...(await fetchNodeMetrics(cluster, node))];
    const sum = (prefix: string): number =>
      metrics.reduce((total, [name, value]) => total + (name.startsWith(prefix) ? value : 0), 0);
    commitIndex = Math.max(commitIndex, sum('lockstep_raft_commit_index'));
    costs.set(node.name, {
      items: sum('lockstep_requests_total'),
      audit_bytes: statSync(node.auditFile).size,
      shed_requests: sum('lockstep_requests_shed_total'),
      shed_connections: sum('lockstep_connections_shed_total'),
      elections: sum('lockstep_raft_elections_total'),
      node_cpu_seconds: readCpuSeconds(node.process.pid ?? 0) ?? 0,
    });
  }
  return costs.set('cluster', { log_entries: commitIndex }).set('agents', {
    http_requests: httpRequests,
    start_requests: startRequests,
    connections_opened: connectionsOpened,
    agent_cpu_seconds: agentSeconds,
    agent_errors: failures,
    svids,
    expired_svids: lapses,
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
