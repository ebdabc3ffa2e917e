// Finds the files that a repository keeps for `run`, `plan` and `apply`. They choose which secrets a command receives,
// so a file that another user has put in a shared folder must not count.
import { existsSync, lstatSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { shell } from '@lockstep/contract/command-line';
import { createLocalError } from './failure.ts';

export const mappingFileName = '.lockstep-env';
export const definitionFileName = 'lockstep.yaml';

/**
 * Returns the nearest `fileName` from `folder` up to the root of its Git repository, as a path relative to `folder`.
 * Outside a repository, only `folder` itself is searched.
 *
 * @throws {CliError} If the user does not own that file.
 */
export function findProjectFile(fileName: string, folder: string, home: string): string | undefined {
  const file = listSearchedFolders(folder)
    .map((candidate) => join(candidate, fileName))
    .find((candidate) => existsSync(candidate));
  if (file === undefined) return undefined;
  const name = relative(folder, file);
  if (isOwnedByUser(file, folder, home)) return name;
  throw createLocalError(
    `${name} belongs to another user, so it is not read by default`,
    `If you trust the file, add this option: ${shell`-f ${name}`}`,
  );
}

function listSearchedFolders(start: string): readonly string[] {
  const folders: string[] = [];
  for (let folder = start; !folders.includes(folder); folder = dirname(folder)) {
    folders.push(folder);
    // In a worktree or a submodule, `.git` is a file.
    if (existsSync(join(folder, '.git'))) return folders;
  }
  return [start];
}

function isOwnedByUser(file: string, start: string, home: string): boolean {
  const uid = process.getuid?.();
  // Node.js reports no owners on Windows. The user has chosen the current folder, and only she can write her profile.
  if (uid === undefined) return dirname(file) === start || file.startsWith(home + sep);
  return lstatSync(file).uid === uid && statSync(file).uid === uid;
}
