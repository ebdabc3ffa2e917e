// Definitions of the node's unlabeled metrics, which are read at scrape time.
import type { DiskSpace } from '@lockstep/core/disk/free-space';
import type { NodeStatusWithMetrics } from '@lockstep/core/node';
import type { FreeSpaceLevel } from '@lockstep/core/peers/node-report';

export interface MetricsSource {
  readonly status: () => NodeStatusWithMetrics;
  readonly isSealed: () => boolean;
  /** Returns 1 if the node has stopped serving because its disk was rolled back, otherwise 0. */
  readonly isQuarantined: () => number;
  readonly waitingWrites: () => number;
  readonly statePendingBytes: () => number;
  readonly stateOperations: () => Readonly<Record<'get' | 'getMs' | 'put' | 'delete' | 'list', number>>;
  /** Reads one key if the node can serve reads. */
  readonly probeState: () => void;
  readonly stateBytes: () => number;
  readonly reservedDiskBytes: () => number;
  readonly auditQueue: () => number;
  readonly auditDeviceFailures: () => { readonly request: number; readonly response: number };
  readonly auditLines: () => { readonly request: number; readonly response: number };
  readonly auditLatency: () => { readonly count: number; readonly totalSeconds: number };
  readonly auditFilesDeleted: () => number;
  /** Returns the space on the fullest audit volume, or undefined if the node writes no audit file. */
  readonly auditSpace: () => Pick<DiskSpace, 'freeBytes' | 'warnBytes'> | undefined;
  readonly offloadQueue: () => number;
  /** Returns 1 if the node's state is corrupt, otherwise 0. */
  readonly isStateCorrupt: () => number;
  readonly scrubPasses: () => number;
  readonly scrubbedBytes: () => number;
  readonly autopilotSteps: () => AutopilotCounts;
}

export type MetricDefinition = readonly [name: string, help: string, value: () => number];

/** Returns the node's counters, which start at 0 with each process. */
export function defineCounters(source: MetricsSource): readonly MetricDefinition[] {
  const { status } = source;
  return [
    ['lockstep_raft_committed_entries_total', 'Committed log entries', () => status().committedEntries],
    ['lockstep_raft_elections_total', 'Elections started by this node', () => status().electionsStarted],
    ['lockstep_raft_snapshots_installed_total', 'Snapshots installed by this node', () => status().snapshotsInstalled],
    ['lockstep_raft_snapshots_taken_total', 'Snapshots taken by this node', () => status().snapshotsTaken],
    ['lockstep_raft_compactions_total', 'Log compactions', () => status().compactions],
    [
      'lockstep_raft_outcomes_unknown_total',
      'Forwarded transactions whose outcome stayed unknown',
      () => status().outcomesUnknown,
    ],
    [
      'lockstep_peer_forgeries_total',
      "Forged peer messages sent with a member's TLS key, which may indicate a stolen disk",
      () => status().forgeries,
    ],
    ['lockstep_log_syncs_total', 'Synced log writes', () => status().log.syncs],
    ['lockstep_log_writes_total', 'Log writes', () => status().log.writes],
    [
      'lockstep_state_refetched_total',
      'Times that a corrupt state was replaced with a copy from another node',
      () => status().statesRefetched,
    ],
    [
      'lockstep_state_scrub_passes_total',
      'Completed integrity scans of the state, whatever their result',
      source.scrubPasses,
    ],
    ['lockstep_state_scrubbed_bytes_total', 'Bytes read by integrity scans of the state', source.scrubbedBytes],
    ['lockstep_log_disk_stalls_total', 'Stalled log writes', () => status().diskStalls],
    ...auditCounters(source),
    ...autopilotCounters(source),
    ['vault_raft_apply', 'Alias of lockstep_raft_committed_entries_total', () => status().committedEntries],
    ['vault_core_leadership_lost_count', 'Times that this node stopped leading', () => status().leadershipsLost],
    ...barrierCounters(source),
  ];
}

function barrierCounters({ stateOperations, probeState }: MetricsSource): readonly MetricDefinition[] {
  const countReads = (): number => {
    // Some alerts take a node without reads for a sealed one, and an idle follower reads nothing.
    probeState();
    return stateOperations().get;
  };
  return [
    ['vault_barrier_get_count', 'Reads of the state, including one for each scrape', countReads],
    ['vault_barrier_get_sum', 'Time spent reading the state from disk, in milliseconds', () => stateOperations().getMs],
    ['vault_barrier_put_count', 'Keys written to the state', () => stateOperations().put],
    ['vault_barrier_delete_count', 'Keys deleted from the state', () => stateOperations().delete],
    ['vault_barrier_list_count', 'Range reads of the state', () => stateOperations().list],
  ];
}

function auditCounters({
  auditLines,
  auditDeviceFailures,
  auditLatency,
  auditFilesDeleted,
}: MetricsSource): readonly MetricDefinition[] {
  const deviceFailures = (): number => auditDeviceFailures().request + auditDeviceFailures().response;
  return [
    ['lockstep_audit_sink_failures_total', 'Audit lines that a device failed to write', deviceFailures],
    ['lockstep_audit_writes_total', 'Audit lines that at least one device accepted', () => auditLatency().count],
    [
      'lockstep_audit_write_seconds_total',
      'Time that audit lines waited until the first device accepted them',
      () => auditLatency().totalSeconds,
    ],
    ['lockstep_audit_files_deleted_total', 'Rotated audit files deleted by a retention limit', auditFilesDeleted],
    ['vault_audit_log_request_count', 'Audit request lines', () => auditLines().request],
    ['vault_audit_log_response_count', 'Audit response lines', () => auditLines().response],
    [
      'vault_audit_log_request_failure',
      'Audit request lines that a device failed to write',
      () => auditDeviceFailures().request,
    ],
    [
      'vault_audit_log_response_failure',
      'Audit response lines that a device failed to write',
      () => auditDeviceFailures().response,
    ],
  ];
}

function autopilotCounters({ autopilotSteps }: MetricsSource): readonly MetricDefinition[] {
  return [
    [
      'lockstep_autopilot_promotions_total',
      'Learners promoted by autopilot on this node',
      () => autopilotSteps().promoted,
    ],
    [
      'lockstep_autopilot_removals_total',
      'Dead members removed by autopilot on this node',
      () => autopilotSteps().removed,
    ],
    [
      'lockstep_autopilot_failed_steps_total',
      'Failed autopilot membership changes on this node',
      () => autopilotSteps().failed,
    ],
  ];
}

/**
 * Returns the cluster health gauges. Followers report NaN, so that alerts do not mistake them for an unhealthy cluster.
 */
function autopilotGauges({ status }: MetricsSource): readonly MetricDefinition[] {
  const health = (): NodeStatusWithMetrics['clusterHealth'] => status().clusterHealth;
  const healthy = (): number => (health() === undefined ? Number.NaN : Number(health()?.isHealthy === true));
  const tolerance = (): number => health()?.failureTolerance ?? Number.NaN;
  return [
    ['lockstep_autopilot_healthy', '1 if every member is healthy; NaN except on the leader', healthy],
    [
      'lockstep_autopilot_failure_tolerance',
      'Healthy voters that can fail without losing quorum; NaN except on the leader',
      tolerance,
    ],
    ['vault_autopilot_healthy', 'Alias of lockstep_autopilot_healthy', healthy],
    ['vault_autopilot_failure_tolerance', 'Alias of lockstep_autopilot_failure_tolerance', tolerance],
  ];
}

export function defineGauges(source: MetricsSource): readonly MetricDefinition[] {
  const isUnsealed = (): number => Number(!source.isSealed());
  return [
    ...raftGauges(source),
    ...diskGauges(source),
    ...autopilotGauges(source),
    ['lockstep_writes_waiting', 'Requests waiting for their write to be applied', source.waitingWrites],
    [
      'lockstep_state_pending_bytes',
      'Bytes applied to the state but not yet written to disk',
      source.statePendingBytes,
    ],
    ['lockstep_audit_queue', 'Audit lines waiting to be written', source.auditQueue],
    ['lockstep_offload_queue', 'CPU-intensive tasks waiting for a worker thread', source.offloadQueue],
    ['lockstep_unsealed', '1 while unsealed', isUnsealed],
    ['vault_core_unsealed', 'Alias of lockstep_unsealed', isUnsealed],
  ];
}

function raftGauges({ status }: MetricsSource): readonly MetricDefinition[] {
  const raft = (): NodeStatusWithMetrics['raft'] => status().raft;
  const is = (role: string) => (): number => Number(raft().role === role);
  const members = (): number => status().membership.voters.length + status().membership.learners.length;
  return [
    ['lockstep_raft_term', 'Current term', () => raft().term],
    ['lockstep_raft_is_leader', '1 on the leader', is('leader')],
    ['lockstep_raft_commit_index', 'Last committed index', () => raft().commit],
    ['lockstep_raft_applied_index', 'Last index applied to the state', () => status().appliedIndex],
    ['lockstep_raft_last_index', 'Last index in the log', () => raft().lastIndex],
    ['lockstep_raft_members', 'Voters and learners of the cluster', members],
    [
      'lockstep_raft_proposals_waiting',
      'Transactions waiting to be appended to the log',
      () => status().proposalsWaiting,
    ],
    [
      'lockstep_raft_clock_offset_seconds',
      "Offset of the leader's clock from the voters' clocks; positive if ahead",
      () => status().clockOffsetMs / 1000,
    ],
    ['lockstep_log_last_sync_seconds', 'Duration of the last synced log write', () => status().log.lastSyncMs / 1000],
    [
      'lockstep_log_oldest_pending_seconds',
      'Age of the oldest log write in flight',
      () => status().log.oldestPendingMs / 1000,
    ],
    ['vault_core_active', 'Alias of lockstep_raft_is_leader', is('leader')],
    ['vault_raft_state_leader', '1 if this node is the leader', is('leader')],
    ['vault_raft_state_follower', '1 if this node is a follower', is('follower')],
    ['vault_raft_state_candidate', '1 if this node is a candidate', is('candidate')],
    ['vault_raft_peers', 'Alias of lockstep_raft_members', members],
    ['vault_raft_storage_stats_term', 'The current Raft term', () => raft().term],
    ['vault_raft_storage_stats_commit_index', 'Alias of lockstep_raft_commit_index', () => raft().commit],
    ['vault_raft_storage_stats_applied_index', 'Alias of lockstep_raft_applied_index', () => status().appliedIndex],
    [
      'vault_raft_storage_stats_fsm_pending',
      'Entries that are committed and not yet applied',
      () => Math.max(0, raft().commit - status().appliedIndex),
    ],
  ];
}

function diskGauges(source: MetricsSource): readonly MetricDefinition[] {
  const levels: readonly FreeSpaceLevel[] = ['ok', 'low', 'full', 'exhausted'];
  const space = (): DiskSpace | undefined => source.status().diskSpace;
  return [
    ['lockstep_disk_free_bytes', 'Free space on the data disk', () => space()?.freeBytes ?? 0],
    ['lockstep_disk_warn_bytes', 'Free space below which the disk is reported as low', () => space()?.warnBytes ?? 0],
    ['lockstep_disk_stop_bytes', 'Free space below which client writes are rejected', () => space()?.stopBytes ?? 0],
    ['lockstep_disk_reserved_bytes', 'Free space reserved for transfers and restores', source.reservedDiskBytes],
    ['lockstep_state_size_bytes', 'Disk space of the state', source.stateBytes],
    ['lockstep_log_size_bytes', 'Estimated disk space of the entries in the log', () => source.status().logBytes],
    [
      'lockstep_audit_disk_free_bytes',
      'Free space on the fullest audit volume; NaN without a file device',
      () => source.auditSpace()?.freeBytes ?? Number.NaN,
    ],
    [
      'lockstep_audit_disk_warn_bytes',
      'Free space below which that audit volume is reported as low',
      () => source.auditSpace()?.warnBytes ?? Number.NaN,
    ],
    ['lockstep_disk_level', '0 ok, 1 low, 2 full, 3 exhausted', () => levels.indexOf(space()?.level ?? 'ok')],
    ['lockstep_state_corrupt', '1 if the state is corrupt and the node has not replaced it yet', source.isStateCorrupt],
    ['lockstep_quarantined', '1 if the node is quarantined because its disk was rolled back', source.isQuarantined],
  ];
}

export interface AutopilotCounts {
  readonly promoted: number;
  readonly removed: number;
  /** Number of autopilot steps that failed or had an unknown outcome. */
  readonly failed: number;
}
