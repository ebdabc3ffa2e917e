import type { BackupStore } from './backup-store.ts';

const pattern = /^lockstep-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.snapshot$/;
/** Suffix of the empty marker file which records that a snapshot passed a test restore. */
const verifiedSuffix = '.proven';

export interface StoredBackup {
  readonly name: string;
  readonly bytes: number;
  readonly isVerified: boolean;
}

/** Returns a name such as `lockstep-20260102T030405Z.snapshot`, which sorts chronologically. */
export function formatBackupName(now: Date): string {
  return `lockstep-${now.toISOString().replace(/[-:]|\.\d+/g, '')}.snapshot`;
}

/** Returns the RFC 3339 time in a name from `formatBackupName`, or undefined for any other name. */
export function parseBackupTime(name: string): string | undefined {
  return pattern.test(name) ? name.replace(pattern, '$1-$2-$3T$4:$5:$6Z') : undefined;
}

/** Lists the snapshots named by `formatBackupName`, oldest first. */
export async function listBackups(store: BackupStore): Promise<readonly StoredBackup[]> {
  const files = await store.list();
  const names = new Set(files.map(({ name }) => name));
  return files
    .filter(({ name }) => pattern.test(name))
    .map(({ name, bytes }) => ({ name, bytes, isVerified: names.has(name + verifiedSuffix) }));
}

export async function markBackupVerified(store: BackupStore, name: string): Promise<void> {
  await store.add(name + verifiedSuffix, async () => undefined);
}

/** Returns all backups except the newest `retainCount` and the newest verified one. */
export function selectBackupsToPrune(backups: readonly StoredBackup[], retainCount: number): readonly StoredBackup[] {
  const newestVerified = backups.findLast(({ isVerified }) => isVerified);
  return backups.slice(0, Math.max(0, backups.length - retainCount)).filter((backup) => backup !== newestVerified);
}

/**
 * Deletes old snapshots and returns their names. A snapshot dated later than `newest` was named by an incorrect clock,
 * and is ignored.
 */
export async function pruneBackups(
  store: BackupStore,
  retainCount: number,
  newest: string,
): Promise<readonly string[]> {
  const backups = (await listBackups(store)).filter(({ name }) => name <= newest);
  const old = selectBackupsToPrune(backups, retainCount);
  for (const { name, isVerified } of old) {
    // Delete the `.proven` file first, so that it never outlives the snapshot that it marks as verified.
    if (isVerified) await store.remove(name + verifiedSuffix);
    await store.remove(name);
  }
  return old.map(({ name }) => name);
}
