import { LockstepError } from '@lockstep/contract/errors';
import { freeSpaceCheckIntervalMs, freeSpaceRecoveryChecks } from '@lockstep/core/limits';
import type { NodeStatus } from '@lockstep/core/port';
import { ballastFileName } from './ballast.ts';

/** Builds the `disk-full` error, with each affected node's free and required space and the remedy. */
export function createDiskFullError({ reports, raft }: Pick<NodeStatus, 'reports' | 'raft'>): LockstepError {
  const full = [...reports].filter(([, report]) => report.disk === 'full' || report.disk === 'exhausted');
  // Writes are rejected if the disk is full on the leader or on a majority of voters.
  const fullLeaders = full.filter(([node]) => node === raft.leader);
  const descriptions = (fullLeaders.length > 0 ? fullLeaders : full).map(
    ([node, report]) => `node ${node}${node === raft.leader ? ' (the leader)' : ''} ${describeFreeSpace(report)}`,
  );
  const summary =
    descriptions.length === 0
      ? 'the disk of the leader is almost full'
      : `the disk is almost full: ${descriptions.join(', ')}`;
  return new LockstepError(
    'disk-full',
    `${summary}; nothing was changed; free space there, or delete the file ${ballastFileName} if its data directory has one: writes resume automatically; reads, deletes and revocations still work`,
  );
}

/** A node keeps refusing writes for a short time after its free space has risen just above the threshold. */
function describeFreeSpace({ freeBytes, stopBytes }: { freeBytes: number; stopBytes: number }): string {
  const free = formatMebibytes(freeBytes);
  const needed = formatMebibytes(stopBytes);
  if (freeBytes < stopBytes) return `has ${free} free and needs ${needed}`;
  const seconds = (freeSpaceRecoveryChecks * freeSpaceCheckIntervalMs) / 1000;
  return `has ${free} free, but had less than ${needed} within the last ${seconds} seconds`;
}

/**
 * Builds the `unavailable` error of a node that has stopped serving because its disk was rolled back to an earlier
 * state.
 */
export function createNodeQuarantinedError(reason: string): LockstepError {
  return new LockstepError(
    'unavailable',
    `this node is quarantined: its disk was rolled back to an earlier state (${reason}); ` +
      'use another node and restart this one; ' +
      'if that does not help, remove it from the cluster and let it join again with an empty data directory',
  );
}

export function formatMebibytes(bytes: number): string {
  return `${Math.floor(bytes / (1024 * 1024))} MiB`;
}
