// A file that exists while a node may hold uses only in memory. The log cannot tell: a node serves requests before its
// first write, and the last nodes of a cluster stop without a quorum.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { removeFileDurablySync, replaceFileDurablySync } from '@lockstep/platform/replace-file';

export const unsavedUsesFileName = 'unsaved-uses';

/** Creates the file, and returns whether the previous run has left it. The file is empty, so it fits on a full disk. */
export function markUnsavedUses(directory: string): boolean {
  const path = join(directory, unsavedUsesFileName);
  if (existsSync(path)) return true;
  replaceFileDurablySync(path, '');
  return false;
}

export function clearUnsavedUses(directory: string): void {
  removeFileDurablySync(join(directory, unsavedUsesFileName));
}
