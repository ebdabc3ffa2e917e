import type { JsonObject } from '@lockstep/client/client';
import { CliError } from '../../program/failure.ts';
import { type TableRow, formatValue } from '../../program/output.ts';

/** Returns the rows that `status` and `unseal` print for the responses of `sys/seal-status` and `sys/leader`. */
export function statusRows(seal: JsonObject, leader: JsonObject): readonly TableRow[] {
  const rows: (TableRow | undefined)[] = [
    ['Seal Type', seal['type']],
    ['Initialized', seal['initialized']],
    ['Sealed', seal['sealed']],
    ['Total Shares', seal['n']],
    ['Threshold', seal['t']],
    seal['sealed'] === true && seal['initialized'] === true
      ? ['Unseal Progress', `${formatValue(seal['progress'] ?? 0)}/${formatValue(seal['t'])}`]
      : undefined,
    ['Version', seal['build_version'] ?? seal['version']],
    // `API Level` is the Vault version that the server claims to be compatible with. Clients use it to detect features.
    'build_version' in seal ? ['API Level', seal['version']] : undefined,
    'storage_type' in seal ? ['Storage Type', seal['storage_type']] : undefined,
    'cluster_name' in seal ? ['Cluster Name', seal['cluster_name']] : undefined,
    'cluster_id' in seal ? ['Cluster ID', seal['cluster_id']] : undefined,
    'ha_enabled' in leader ? ['HA Enabled', leader['ha_enabled']] : undefined,
    'is_self' in leader ? ['HA Mode', leader['is_self'] === true ? 'active' : 'standby'] : undefined,
    'leader_address' in leader
      ? ['Active Node Address', leader['leader_address'] === '' ? 'none' : leader['leader_address']]
      : undefined,
    'raft_committed_index' in leader ? ['Raft Committed Index', leader['raft_committed_index']] : undefined,
    'raft_applied_index' in leader ? ['Raft Applied Index', leader['raft_applied_index']] : undefined,
  ];
  return rows.filter((row) => row !== undefined);
}

/** Rethrows with exit code 1, because Vault's `status` reserves 2 for a sealed node. */
export function rethrowAsLocalFailure(error: unknown): never {
  throw error instanceof CliError ? new CliError(1, error.message, error.hint) : error;
}
