import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import { restrictToUser } from './files.ts';
import { getOperatingSystem } from './operating-system.ts';

type Environment = { readonly [name: string]: string | undefined };

export interface PrivateFolder {
  readonly path: string;
  /** False if the folder is in the system's folder for temporary files, from which a deleted file may be recovered. */
  readonly isInMemory: boolean;
}

/**
 * Creates a folder that only the user can enter, in memory if the system has such a place. The caller must remove it.
 *
 * @param prefix - The start of the folder's name.
 * @throws If no folder can be created.
 */
export function createPrivateFolder(prefix: string, environment: Environment): PrivateFolder {
  for (const parent of listMemoryFolders(environment)) {
    try {
      return { path: mkdtempSync(join(parent, prefix)), isInMemory: true };
    } catch {
      // The folder is missing or read-only, as in some containers.
    }
  }
  const path = mkdtempSync(resolve(tmpdir(), prefix));
  try {
    restrictToUser(path);
  } catch (error) {
    removePrivateFolder(path);
    throw error;
  }
  return { path, isInMemory: false };
}

export function removePrivateFolder(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 3 });
}

/** Lists the folders in which {@link createPrivateFolder} may have created one. */
export function listPrivateFolderParents(environment: Environment): readonly string[] {
  return [...listMemoryFolders(environment), resolve(tmpdir())];
}

function listMemoryFolders({ XDG_RUNTIME_DIR: runtime = '' }: Environment): readonly string[] {
  return getOperatingSystem() === 'linux' ? [runtime, '/dev/shm'].filter((path) => isAbsolute(path)) : [];
}
