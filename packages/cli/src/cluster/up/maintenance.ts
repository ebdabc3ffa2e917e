import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { readFileChunks } from '../snapshot/read-file-chunks.ts';
import { downloadVerifiedSnapshot } from '../snapshot/snapshot-store.ts';
import { type BackupSeries, formatBackupName, isInSeries } from '../snapshot/stores/backup-file-name.ts';
import { createDirectoryBackupStore } from '../snapshot/stores/directory-store.ts';
import { abandonedUploadAgeMs } from '../snapshot/stores/limits.ts';
import { listBackups, pruneBackups } from '../snapshot/stores/retention.ts';
import { maintenanceIntervalMs, snapshotsMax, tokenPeriodSeconds } from './limits.ts';
import { listAddresses, renewToken, saveContext, updateAddresses } from './node-context.ts';
import { type NodeSession, withRootToken } from './node-session.ts';
import type { RecentSnapshot } from './recent-snapshot.ts';

/** Interval between looks at the members and the wall clock. Timers do not count the time of a suspend. */
export const tickIntervalMs = 2_000;
const snapshotIntervalMs = 86_400_000;

/** Keeps the context current and saves the snapshots, until the process exits. */
export async function maintainNode(session: NodeSession, recentSnapshot: RecentSnapshot): Promise<never> {
  let addresses = '';
  let maintainedMs = Date.now();
  let renewedMs = Date.now();
  const renew = async (): Promise<void> => {
    // A token that has expired during a long suspend is replaced. One that was revoked stays so until the next start.
    await (Date.now() - renewedMs >= tokenPeriodSeconds * 1_000 ? saveContext : renewToken)(session);
    renewedMs = Date.now();
  };
  for (; ; await setTimeout(tickIntervalMs)) {
    if (!session.node.isRunning) continue;
    await recentSnapshot.saveIfDue(session.node.snapshots);
    if (!session.node.isRunning) continue;
    if (addresses !== listAddresses(session)) {
      addresses = listAddresses(session);
      await warnOnFailure(session, 'update the context', async () => updateAddresses(session));
    }
    if (Math.abs(Date.now() - maintainedMs) < maintenanceIntervalMs) continue;
    maintainedMs = Date.now();
    await warnOnFailure(session, "renew the context's token", renew);
    await saveDailySnapshot(session);
  }
}

/**
 * Saves a snapshot unless there is one from the last day with the cluster's current seals, and deletes the oldest.
 * It only warns of a failure.
 */
export async function saveDailySnapshot(session: NodeSession): Promise<void> {
  const { terminal, folder } = session;
  const store = createDirectoryBackupStore(folder.snapshots);
  const nowMs = Date.now();
  await warnOnFailure(session, 'save the daily snapshot', async () => {
    const series: BackupSeries = { clusterId: session.node.clusterId, kind: 'scheduled' };
    const name = formatBackupName(series, new Date(nowMs));
    const dayAgo = formatBackupName(series, new Date(nowMs - snapshotIntervalMs));
    const own = (await listBackups(store)).filter((backup) => isInSeries(backup, series));
    const latest = own.findLast((backup) => backup.name > dayAgo && backup.name <= name);
    if (latest !== undefined && (await hasCurrentSeals(session, join(folder.snapshots, latest.name)))) return;
    await store.removeIncomplete(series.clusterId, nowMs - abandonedUploadAgeMs);
    await withRootToken(session, (api) =>
      store.add(name, async (write) => {
        await downloadVerifiedSnapshot({ api, terminal }, write);
      }),
    );
    await pruneBackups(store, series, snapshotsMax, name);
  });
}

/** After a replacement of the seal key, the new key opens no earlier snapshot. A damaged snapshot has no seals. */
async function hasCurrentSeals({ node }: NodeSession, file: string): Promise<boolean> {
  const { inspectSnapshotStream } = await import('@lockstep/storage/snapshot-archive/inspect-snapshot');
  const snapshot = await inspectSnapshotStream(readFileChunks(file)).catch(() => undefined);
  return snapshot?.sealNames.toSorted().join() === node.sealNames.toSorted().join();
}

/** Runs a task whose failure must not stop the node, which can serve reads even with a full disk. */
export async function warnOnFailure<T>(
  session: NodeSession,
  action: string,
  task: () => Promise<T>,
): Promise<T | undefined> {
  return await task().catch((error: Error) => {
    if (session.node.isRunning) session.terminal.printError(`WARNING! Cannot ${action}: ${error.message}\n`);
    return undefined;
  });
}
