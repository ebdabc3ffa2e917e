// Records the path at which each of the source Vault's mounts was copied. A mount keeps its UUID when it is moved.
import type { MigrationContext, Mount } from './migration.ts';
import { getStringField } from './migration-client.ts';
import { listRecords, readMountState, readObjectState, recordImport } from './records.ts';

/** A record's path continues with the UUID and the mount's path. */
const origins = 'sys/mounts/source-id/';

export async function recordMountOrigin(migration: MigrationContext, mount: Mount): Promise<void> {
  const path = `${getRecordPrefix(mount)}${mount.path.slice(0, -1)}`;
  await recordImport(migration, { path, state: await readObjectState(migration, path) });
}

/**
 * Returns true, and adds a finding, if the source Vault has moved the mount since its switch. Its data there is stale.
 */
export async function reportMoveAfterSwitch(migration: MigrationContext, mount: Mount): Promise<boolean> {
  const { to, report } = migration;
  for await (const { path } of listMountOrigins(migration, getRecordPrefix(mount))) {
    if (path === mount.path || (await readMountState(to, path)) !== 'switched') continue;
    report.addFinding(mount.path, 'skipped', `it was switched as ${path}; to use it anyway, name it with --mount`);
    return true;
  }
  return false;
}

/** Yields the paths of the mounts that were copied from this source, with the paths of their records. */
export async function* listMountOrigins(
  { to, sourceId }: MigrationContext,
  prefix: string = origins,
): AsyncGenerator<{ readonly path: string; readonly record: string }> {
  for await (const { path: record, source } of listRecords(to, prefix))
    if (source === sourceId) yield { path: `${record.slice(record.indexOf('/', origins.length) + 1)}/`, record };
}

function getRecordPrefix({ info }: Mount): string {
  return `${origins}${getStringField(info, 'uuid') || getStringField(info, 'accessor')}/`;
}
