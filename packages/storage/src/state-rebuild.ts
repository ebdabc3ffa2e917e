// The files of a rebuild, in which a node applies its whole Raft log to an empty state. In the state directory:
// - rebuilding: exists until the new state has caught up
// - before-rebuild/: the files of the corrupt state, until the next rebuild
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncPath } from '@lockstep/platform/files';
import { replaceFileDurably } from '@lockstep/platform/replace-file';
import { CorruptionMarker } from './corruption-marker.ts';
import { createEmptyDatabase, getDatabaseDirectory, listDatabaseNumbers, pointerName } from './state-directory.ts';

const rebuildMarkerName = 'rebuilding';
const keptFolderName = 'before-rebuild';

/**
 * Replaces a closed, corrupt state with an empty one, and returns the folder that keeps the old files.
 *
 * The state stays marked as corrupt until the last step, so the next start repeats an interrupted call. If the corrupt
 * state is itself an unfinished rebuild, it is deleted, and the folder keeps the original files.
 */
export async function beginRebuild(directory: string, clusterId: string, reason: string): Promise<string> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const marker = new CorruptionMarker(directory);
  marker.mark(reason);
  const kept = join(directory, keptFolderName);
  if (!isRebuildUnfinished(directory)) {
    await rm(kept, { recursive: true, force: true });
    await replaceFileDurably(join(directory, rebuildMarkerName), '');
  }
  const numbers = await listDatabaseNumbers(directory);
  if (!existsSync(kept)) await moveStateFiles(directory, kept);
  for (const number of numbers) await rm(getDatabaseDirectory(directory, number), { recursive: true, force: true });
  // Use a new path, because the binding refuses to open a database that this process has failed to close.
  const { database } = await createEmptyDatabase(directory, Math.max(0, ...numbers) + 1, clusterId);
  await database.close();
  marker.clear();
  await syncPath(directory);
  return kept;
}

/** Ends a rebuild. Call it once the state has durably applied the log. */
export async function finishRebuild(directory: string): Promise<void> {
  await rm(join(directory, rebuildMarkerName), { force: true });
  await syncPath(directory);
}

export function isRebuildUnfinished(directory: string): boolean {
  return existsSync(join(directory, rebuildMarkerName));
}

/** Returns whether a stopped node's state is missing, was found to be corrupt, or was not rebuilt completely. */
export function isStateUnusable(directory: string): boolean {
  const isMissing = !existsSync(join(directory, pointerName));
  return isMissing || new CorruptionMarker(directory).reason !== undefined || isRebuildUnfinished(directory);
}

/** Moves the databases and their pointer. The state directory cannot be renamed, because it may be a mount point. */
async function moveStateFiles(directory: string, target: string): Promise<void> {
  const partial = `${target}.part`;
  await mkdir(partial, { recursive: true, mode: 0o700 });
  for (const name of await readdir(directory))
    if (name === pointerName || name.startsWith('state-')) await rename(join(directory, name), join(partial, name));
  await syncPath(partial);
  await rename(partial, target);
  await syncPath(directory);
}
