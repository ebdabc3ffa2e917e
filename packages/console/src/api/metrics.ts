import { asObject, asNumber, asString } from './fields.ts';
import type { Session } from './session.ts';

/** One sample of a node's metrics. Counters are cumulative since the node started. */
export interface MetricsSample {
  readonly nodeName: string;
  /** The Unix time at which the node's process started. */
  readonly startedSeconds: number;
  readonly atMs: number;
  readonly requests: number;
  readonly requestSeconds: number;
  readonly commits: number;
  readonly memoryBytes: number;
  readonly processorSeconds: number;
}

export async function fetchMetrics(session: Session, signal: AbortSignal): Promise<MetricsSample> {
  const { data } = await session.request('sys/metrics', { query: { format: 'json' }, signal });
  const groups = [data['Gauges'], data['Counters'], data['Samples']];
  const rows = groups.flatMap((group) => (Array.isArray(group) ? group.map(asObject) : []));
  const sum = (name: string, part: 'Value' | 'Count' | 'Sum'): number =>
    rows.filter((row) => asString(row['Name']) === name).reduce((total, row) => total + asNumber(row[part]), 0);
  return {
    nodeName: asString(data['NodeName']),
    startedSeconds: sum('process_start_time_seconds', 'Value'),
    atMs: Date.now(),
    requests: sum('lockstep_request_seconds', 'Count'),
    requestSeconds: sum('lockstep_request_seconds', 'Sum'),
    commits: sum('lockstep_raft_committed_entries_total', 'Count'),
    memoryBytes: sum('process_resident_memory_bytes', 'Value'),
    processorSeconds: sum('process_cpu_seconds_total', 'Count'),
  };
}

export interface NodeRates {
  readonly atMs: number;
  readonly requestsPerSecond: number;
  readonly millisecondsPerRequest: number;
  readonly commitsPerSecond: number;
  readonly memoryMegabytes: number;
  readonly processorPercent: number;
}

/** Computes rates between two samples of one node. Returns undefined if the node restarted in between. */
export function computeRates(before: MetricsSample, after: MetricsSample): NodeRates | undefined {
  const seconds = (after.atMs - before.atMs) / 1000;
  const requests = after.requests - before.requests;
  if (seconds <= 0 || requests < 0 || after.startedSeconds !== before.startedSeconds) return undefined;
  return {
    atMs: after.atMs,
    requestsPerSecond: requests / seconds,
    millisecondsPerRequest: requests === 0 ? 0 : ((after.requestSeconds - before.requestSeconds) / requests) * 1000,
    commitsPerSecond: (after.commits - before.commits) / seconds,
    memoryMegabytes: after.memoryBytes / 1e6,
    processorPercent: ((after.processorSeconds - before.processorSeconds) / seconds) * 100,
  };
}
