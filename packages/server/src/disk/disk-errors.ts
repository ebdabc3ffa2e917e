import { LockstepError } from '@lockstep/contract/errors';
import type { NodeStatus } from '@lockstep/core/port';
import { ballastName } from './ballast.ts';

/** Builds the `disk-full` error, with each affected node's free and required space and the remedy. */
export function diskFullError({ reports, raft }: Pick<NodeStatus, 'reports' | 'raft'>): LockstepError {
  const full = [...reports].filter(([, report]) => report.disk === 'full' || report.disk === 'exhausted');
  // Writes are rejected if the disk is full on the leader or on a majority of voters.
  const leading = full.filter(([node]) => node === raft.leader);
  const named = (leading.length > 0 ? leading : full).map(
    ([node, { freeBytes, stopBytes }]) =>
      `node ${node}${node === raft.leader ? ' (the leader)' : ''} has ${mebibytes(freeBytes)} free and needs ${mebibytes(stopBytes)}`,
  );
  const where =
    named.length === 0 ? 'the disk of the leader is almost full' : `the disk is almost full: ${named.join(', ')}`;
  return new LockstepError(
    'disk-full',
    `${where}; nothing was changed. free space there, or delete the file ${ballastName} in its data directory: writes resume automatically. reads, deletes and revocations still work`,
  );
}

/** Builds the `unavailable` error that a quarantined node returns to clients. */
export function quarantinedError(why: string): LockstepError {
  return new LockstepError(
    'unavailable',
    `this node is quarantined: its disk was rolled back to an earlier state (${why}). use another node and restart this one; if that does not help, remove it from the cluster and let it join again with an empty data directory`,
  );
}

function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / (1024 * 1024))} MiB`;
}
