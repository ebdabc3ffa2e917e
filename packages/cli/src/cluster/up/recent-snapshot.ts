import { setTimeout } from 'node:timers/promises';
import type { SnapshotSource } from '@lockstep/server/node/snapshot-source';
import { type BackupSeries, formatBackupName, isInSeries } from '../snapshot/stores/backup-file-name.ts';
import type { BackupStore } from '../snapshot/stores/backup-store.ts';
import { listBackups, pruneBackups } from '../snapshot/stores/retention.ts';
import { maintenanceIntervalMs } from './limits.ts';

/** Shortest interval between recent snapshots. With a tick and the save itself, a change is saved within a minute. */
export const recentSnapshotIntervalMs = 50_000;
/** Largest recent snapshot. Its save takes a small part of the shutdown timeout, and it may be repeated all day. */
export const recentSnapshotBytesMax = 16 * 2 ** 20;

interface RecentSnapshotOptions {
  readonly store: BackupStore;
  /** Receives each new reason for a failure once. */
  readonly onFailure: (reason: string) => void;
  readonly monotonicMs: () => number;
  readonly wallMs: () => number;
}

class SnapshotTooLargeError extends Error {}

/**
 * Keeps one snapshot that has all but the last minute's changes, while the state is small.
 *
 * Saves never overlap and never reject. A snapshot is deleted only after a later one is durable.
 */
export class RecentSnapshot {
  readonly #options: RecentSnapshotOptions;
  #savedIndex = 0;
  #dueMs: number;
  #failure: string | undefined;
  #saving: Promise<void> = Promise.resolve();

  constructor(options: RecentSnapshotOptions) {
    this.#options = options;
    this.#dueMs = options.monotonicMs() + recentSnapshotIntervalMs;
  }

  /** Like `save`, but does nothing until the interval since the last attempt has passed. */
  async saveIfDue(source: SnapshotSource): Promise<void> {
    if (this.#options.monotonicMs() >= this.#dueMs) await this.save(source);
  }

  /** Replaces the snapshot if the state has changed. */
  save(source: SnapshotSource): Promise<void> {
    this.#saving = this.#saving.then(() => this.#saveIfChanged(source)).catch((error: Error) => this.#report(error));
    return this.#saving;
  }

  async #saveIfChanged(source: SnapshotSource): Promise<void> {
    if (!source.hasChangedSince(this.#savedIndex)) return;
    const { store, monotonicMs, wallMs } = this.#options;
    const series: BackupSeries = { clusterId: source.clusterId, kind: 'recent' };
    this.#dueMs = monotonicMs() + recentSnapshotIntervalMs;
    const name = await chooseName(store, series, wallMs);
    try {
      this.#savedIndex = await addSmallSnapshot(store, name, source);
    } catch (error) {
      if (error instanceof SnapshotTooLargeError) {
        this.#dueMs = monotonicMs() + maintenanceIntervalMs;
        await removeSupersededSnapshot(store, series, wallMs());
      }
      throw error;
    }
    await pruneBackups(store, series, 1, name);
    this.#failure = undefined;
  }

  #report({ message }: Error): void {
    // The messages of two attempts can differ in the file's name alone.
    const failure = message.replaceAll(/\d/g, '');
    if (failure !== this.#failure) this.#options.onFailure(message);
    this.#failure = failure;
  }
}

/** Names have whole seconds, so this waits for the next one if the cluster has a backup from the current one. */
async function chooseName(store: BackupStore, series: BackupSeries, wallMs: () => number): Promise<string> {
  const own = (await listBackups(store)).filter(({ clusterId }) => clusterId === series.clusterId);
  const takenMs = new Set(own.map(({ time }) => Date.parse(time)));
  for (;;) {
    const now = new Date(wallMs());
    if (!takenMs.has(now.getTime() - now.getMilliseconds())) return formatBackupName(series, now);
    await setTimeout(1_000 - now.getMilliseconds());
  }
}

/** Returns the snapshot's log index. Throws, and leaves no file, as soon as the snapshot exceeds the limit. */
async function addSmallSnapshot(store: BackupStore, name: string, source: SnapshotSource): Promise<number> {
  let bytes = 0;
  let index = 0;
  await store.add(name, async (write) => {
    index = await source.save(async (data) => {
      bytes += data.length;
      if (bytes > recentSnapshotBytesMax)
        throw new SnapshotTooLargeError(
          `the state has more than ${recentSnapshotBytesMax / 2 ** 20} MiB, so only the daily snapshots are saved`,
        );
      await write(data);
    });
  });
  return index;
}

/** Deletes a recent snapshot that is older than a daily one. It would otherwise keep deleted secrets for ever. */
async function removeSupersededSnapshot(store: BackupStore, series: BackupSeries, nowMs: number): Promise<void> {
  const dailySeries: BackupSeries = { ...series, kind: 'scheduled' };
  const now = formatBackupName(dailySeries, new Date(nowMs));
  const daily = (await listBackups(store)).findLast((backup) => isInSeries(backup, dailySeries) && backup.name <= now);
  if (daily !== undefined) await pruneBackups(store, series, 0, daily.name);
}
