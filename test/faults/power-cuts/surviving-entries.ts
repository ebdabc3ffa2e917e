import { dirname } from 'node:path';
import type { DirectoryEntry, DirectoryTree, SyncRecord } from './sync-journal.ts';

/**
 * Determines which directory entries survive a power cut.
 *
 * `journaled`: any sync persists all earlier directory changes, as on ext4 and XFS.
 *
 * `strict`: a directory reverts to its last sync, as POSIX allows. Syncing a file also persists its own entry, as on
 * all Linux file systems.
 */
export type DirectoryDurabilityModel = 'journaled' | 'strict';

export function findPathsSurvivingPowerCut(
  before: DirectoryTree,
  synced: readonly SyncRecord[],
  model: DirectoryDurabilityModel,
): DirectoryTree {
  if (model === 'journaled') return synced.at(-1)?.names ?? before;
  const surviving = new Map(before);
  for (const one of synced) {
    if (one.kind === 'directory') replaceWithin(surviving, one.path, one.names);
    else surviving.set(one.path, { path: one.path, inode: one.inode, isDirectory: false });
  }
  return filterReachable(surviving);
}

/** Replaces a directory's direct entries with those in `names`. Contents of subdirectories are unchanged. */
function replaceWithin(surviving: Map<string, DirectoryEntry>, directory: string, names: DirectoryTree): void {
  for (const path of surviving.keys()) if (dirname(path) === directory) surviving.delete(path);
  for (const [path, name] of names) if (dirname(path) === directory) surviving.set(path, name);
}

/** Removes entries whose parent directory did not survive. */
function filterReachable(names: DirectoryTree): DirectoryTree {
  const hasParents = (path: string): boolean => {
    const parent = dirname(path);
    return parent === '.' || parent === 'data' || (names.get(parent)?.isDirectory === true && hasParents(parent));
  };
  return new Map([...names].filter(([path]) => hasParents(path)));
}
