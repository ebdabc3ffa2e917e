import { findResourceChangedByWrite, listResourcePaths } from './changed-resources.ts';
import { type MigrationContext, runImportStepAndReportFailure, type Mount } from './migration.ts';
import type { MigrationClient } from './migration-client.ts';
import { copyMount, listSourceMounts, reportMountSupport } from './mounts.ts';
import { readMountState } from './records.ts';

/**
 * Runs the dry run of one mount, in any state. For a switched mount, it shows what a revert would change for clients.
 */
export async function previewMount(migration: MigrationContext, mountPath: string): Promise<void> {
  const { from, to, report } = migration;
  for (const mount of await listSourceMounts(migration, mountPath))
    await runImportStepAndReportFailure(report, mount.path, async () => {
      const state = await readMountState(to, mount.path);
      await reportMountSupport(migration, mount, state);
      await compareMount(migration, mount);
      if (state !== 'switched') return;
      for (const path of await findPathsOnlyIn(from, to, mount))
        report.addFinding(getReportPath(mount, path), 'differs', 'only the source Vault has it');
    });
}

/** Reports the contents of a mount that differ here, or that only this cluster has. Changes nothing. */
export async function compareMount(migration: MigrationContext, mount: Mount): Promise<void> {
  await copyMount({ ...migration, isDryRun: true }, mount);
  for (const path of await findPathsOnlyIn(migration.to, migration.from, mount))
    migration.report.addFinding(getReportPath(mount, path), 'differs', 'only this cluster has it');
}

/** Returns the mount-relative paths of the secrets, roles and keys that `server` has and `other` lacks. */
export async function findPathsOnlyIn(
  server: MigrationClient,
  other: MigrationClient,
  mount: Mount,
): Promise<ReadonlySet<string>> {
  const paths = new Set<string>();
  for await (const path of listResourcePaths(server, mount)) paths.add(path);
  if (paths.size > 0) for await (const path of listResourcePaths(other, mount)) paths.delete(path);
  return paths;
}

export function getReportPath(mount: Mount, path: string): string {
  return findResourceChangedByWrite(mount, path)?.path ?? path;
}
