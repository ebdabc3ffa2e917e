import { existsSync, readdirSync } from 'node:fs';
import { type BackupName, parseBackupName } from '../snapshot/stores/backup-file-name.ts';
import type { NodeFolder } from './node-folder.ts';

/**
 * Returns the newest snapshot of each cluster in a node's folder, newest first. A restore creates a new cluster, so a
 * folder can have several. The names without a cluster ID count as one cluster.
 */
export function listNewestSnapshots(folder: NodeFolder): readonly BackupName[] {
  const names = existsSync(folder.snapshots) ? readdirSync(folder.snapshots) : [];
  const backups = names.toSorted().flatMap((name) => parseBackupName(name) ?? []);
  const byCluster = Map.groupBy(backups.toReversed(), ({ clusterId }) => clusterId);
  return [...byCluster.values()].flatMap((own) => own.slice(0, 1));
}
