// Derives the cost of one start and of one poll from the phases.
import { roundToHundredths } from '@lockstep/test/support/histogram';
import type { PhaseFigures } from './phase-figures.ts';

const labels = [
  ['start_seconds', 'Seconds until all hosts have started'],
  ['start_cpu_ms', 'Node CPU ms for a start'],
  ['start_net_cpu_ms', '  without idle work and polls'],
  ['start_requests', 'Requests for a start'],
  ['start_connections', 'Connections for a start'],
  ['poll_cpu_ms', 'Node CPU ms for an unchanged poll'],
  ['rest_cores', 'Node cores at rest'],
  ['idle_cores', '  while the hosts pause'],
  ['expired_credentials', 'Expired credentials'],
] as const;

/** A figure is undefined if its phase did not run or finish. */
export type FleetSummary = { readonly [name in (typeof labels)[number][0]]: number | undefined };

/** @param idleCores - What the nodes use while the hosts send nothing. The steady phase measures it. */
export function summarizeFleet(
  phases: ReadonlyMap<string, PhaseFigures>,
  hosts: number,
  idleCores: number | undefined,
): FleetSummary {
  const getFinished = (name: string): PhaseFigures | undefined =>
    phases.get(name)?.is_complete === true ? phases.get(name) : undefined;
  const getBusyMs = (phase: PhaseFigures): number =>
    phase.node_cpu_ms_per_host * hosts - (idleCores ?? 0) * phase.counted_seconds * 1_000;
  const start = getFinished('cold_start');
  const steady = getFinished('steady');
  const pollMs = steady !== undefined && steady.polls > 0 ? getBusyMs(steady) / steady.polls : undefined;
  const hasNetStart = start !== undefined && pollMs !== undefined;
  return {
    start_seconds: start?.seconds,
    start_cpu_ms: start?.node_cpu_ms_per_host,
    start_net_cpu_ms: hasNetStart ? roundToHundredths((getBusyMs(start) - start.polls * pollMs) / hosts) : undefined,
    start_requests: start?.start_requests_per_host,
    start_connections: start?.start_connections_per_host,
    poll_cpu_ms: pollMs && roundToHundredths(pollMs),
    rest_cores: steady?.node_cores,
    idle_cores: idleCores,
    expired_credentials: [...phases.values()].reduce((sum, phase) => sum + phase.expired_credentials, 0),
  };
}

export function formatSummary(summary: FleetSummary): string {
  return labels.map(([name, label]) => `${label.padEnd(38)}${summary[name] ?? '-'}`).join('\n');
}
