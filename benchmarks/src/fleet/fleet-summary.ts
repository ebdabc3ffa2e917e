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
  ['subscribed_cores', '  with only the subscriptions'],
  ['idle_cores', '  while the hosts pause'],
  ['poll_audit_bytes', 'Audit bytes for an unchanged poll'],
  ['rest_audit_gb_per_day', 'Audit GB a day at rest'],
  ['expired_credentials', 'Expired credentials'],
] as const;

/** A figure is undefined if its phase did not run or finish. */
export type FleetSummary = { readonly [name in (typeof labels)[number][0]]: number | undefined };

/** What the nodes use without any poll. The steady phase measures it. */
export interface Baseline {
  /** While the hosts send nothing. */
  readonly idleCores: number;
  /** While they only keep their subscriptions. */
  readonly subscribedCores: number;
}

export function summarizeFleet(
  phases: ReadonlyMap<string, PhaseFigures>,
  hosts: number,
  baseline: Baseline | undefined,
): FleetSummary {
  const getFinished = (name: string): PhaseFigures | undefined =>
    phases.get(name)?.is_complete === true ? phases.get(name) : undefined;
  const getMsAbove = (phase: PhaseFigures, cores: number): number =>
    phase.node_cpu_ms_per_host * hosts - cores * phase.counted_seconds * 1_000;
  const start = getFinished('cold_start');
  const steady = getFinished('steady');
  const hasPolls = baseline !== undefined && steady !== undefined && steady.polls > 0;
  const pollMs = hasPolls ? getMsAbove(steady, baseline.subscribedCores) / steady.polls : undefined;
  const netStartMs =
    hasPolls && start !== undefined ? getMsAbove(start, baseline.idleCores) - start.polls * (pollMs ?? 0) : undefined;
  const auditBytes = (steady?.audit_kb_per_host ?? 0) * 1_000 * hosts;
  return {
    start_seconds: start?.seconds,
    start_cpu_ms: start?.node_cpu_ms_per_host,
    start_net_cpu_ms: netStartMs && roundToHundredths(netStartMs / hosts),
    start_requests: start?.start_requests_per_host,
    start_connections: start?.start_connections_per_host,
    poll_cpu_ms: pollMs && roundToHundredths(pollMs),
    rest_cores: steady?.node_cores,
    subscribed_cores: baseline?.subscribedCores,
    idle_cores: baseline?.idleCores,
    poll_audit_bytes: hasPolls ? Math.round(auditBytes / steady.polls) : undefined,
    rest_audit_gb_per_day: steady && Number((((auditBytes / steady.counted_seconds) * 86_400) / 1e9).toPrecision(3)),
    expired_credentials: [...phases.values()].reduce((sum, phase) => sum + phase.expired_credentials, 0),
  };
}

export function formatSummary(summary: FleetSummary): string {
  return labels.map(([name, label]) => `${label.padEnd(38)}${summary[name] ?? '-'}`).join('\n');
}
