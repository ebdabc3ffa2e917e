import { dirname } from 'node:path';
import type { Name, Names, Synced } from './sync-journal.ts';

/**
 * Determines which directory entries survive a power cut.
 *
 * `journaled`: any sync persists all earlier directory changes, as on ext4 and XFS.
 *
 * `strict`: a directory reverts to its last sync, as POSIX allows. Syncing a file also persists its own entry, as on
 * all Linux file systems.
 */
export type NameModel = 'journaled' | 'strict';

export function namesLeft(before: Names, synced: readonly Synced[], model: NameModel): Names {
  if (model === 'journaled') return synced.at(-1)?.names ?? before;
  const left = new Map(before);
  for (const one of synced) {
    if (one.kind === 'directory') replaceWithin(left, one.path, one.names);
    else left.set(one.path, { path: one.path, inode: one.inode, isDirectory: false });
  }
  return reachable(left);
}

/** Replaces a directory's direct entries with those in `names`. Contents of subdirectories are unchanged. */
function replaceWithin(left: Map<string, Name>, directory: string, names: Names): void {
  for (const path of left.keys()) if (dirname(path) === directory) left.delete(path);
  for (const [path, name] of names) if (dirname(path) === directory) left.set(path, name);
}

/** Removes entries whose parent directory did not survive. */
function reachable(names: Names): Names {
  const hasParents = (path: string): boolean => {
    const parent = dirname(path);
    return parent === '.' || parent === 'data' || (names.get(parent)?.isDirectory === true && hasParents(parent));
  };
  return new Map([...names].filter(([path]) => hasParents(path)));
}
