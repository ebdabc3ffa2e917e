import { type BackupName, type BackupSeries, isInSeries, parseBackupName, verifiedSuffix } from './backup-file-name.ts';
import type { BackupStore } from './backup-store.ts';

export interface StoredBackup extends BackupName {
  readonly bytes: number;
  readonly isVerified: boolean;
}

/** Lists the backups of all clusters, oldest first. */
export async function listBackups(store: BackupStore): Promise<readonly StoredBackup[]> {
  const files = await store.list();
  const names = new Set(files.map(({ name }) => name));
  return files.flatMap(({ name, bytes }) => {
    const parsed = parseBackupName(name);
    return parsed === undefined ? [] : { ...parsed, bytes, isVerified: names.has(name + verifiedSuffix) };
  });
}

export async function markBackupVerified(store: BackupStore, name: string): Promise<void> {
  await store.add(name + verifiedSuffix, async () => undefined);
}

/** Returns all backups except the newest `retainCount` and the newest verified one. */
export function selectBackupsToPrune<Backup extends Pick<StoredBackup, 'isVerified'>>(
  backups: readonly Backup[],
  retainCount: number,
): readonly Backup[] {
  const newestVerified = backups.findLast(({ isVerified }) => isVerified);
  return backups.slice(0, Math.max(0, backups.length - retainCount)).filter((backup) => backup !== newestVerified);
}

/**
 * Deletes the old snapshots of one series, and returns their names. A snapshot dated later than `newest` was named by
 * an incorrect clock, and is ignored.
 */
export async function pruneBackups(
  store: BackupStore,
  series: BackupSeries,
  retainCount: number,
  newest: string,
): Promise<readonly string[]> {
  const backups = (await listBackups(store)).filter((backup) => isInSeries(backup, series) && backup.name <= newest);
  const old = selectBackupsToPrune(backups, retainCount);
  for (const { name, isVerified } of old) {
    // Delete the `.proven` file first, so that it never outlives the snapshot that it marks as verified.
    if (isVerified) await store.remove(name + verifiedSuffix);
    await store.remove(name);
  }
  return old.map(({ name }) => name);
}
