import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Option } from 'commander';
import { createLocalError } from '../../program/failure.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';

export interface ClusterFileOptions {
  readonly file?: readonly string[];
  readonly recursive?: boolean;
}

export function createFileOption(fallback?: string): Option {
  const description = `a cluster file in YAML, or a directory of them; can be repeated${fallback === undefined ? '' : ` (default: ${fallback})`}`;
  return new Option('-f, --file <path>', description).argParser(collectRepeatedOption);
}

export function createRecursiveOption(): Option {
  return new Option('-R, --recursive', 'also read the subdirectories of each directory');
}

/**
 * Replaces each directory by its cluster files, in the order of their names. Lists a file once, however it is reached.
 */
export function listClusterFiles({ file: paths = [], recursive = false }: ClusterFileOptions): readonly string[] {
  const files = new Map<string, string>();
  for (const path of paths) {
    try {
      const found = statSync(path).isDirectory() ? listDirectory(path, recursive) : [path];
      if (found.length === 0)
        throw createLocalError(`${path} has no .yaml, .yml or .json file`, '-R also reads subdirectories.');
      // A pipe, such as /dev/stdin, has no real path.
      for (const file of found) files.set(statSync(file).isFile() ? realpathSync(file) : file, file);
    } catch (error) {
      throw error instanceof Error && 'syscall' in error
        ? createLocalError(`cannot read ${path}: ${error.message}`)
        : error;
    }
  }
  return [...files.values()];
}

/** Skips hidden entries, such as `.git`, and does not follow links to directories. */
export function listDirectory(directory: string, isRecursive: boolean): readonly string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return isRecursive ? listDirectory(path, true) : [];
      return /\.ya?ml$|(?<!\.schema)\.json$/i.test(entry.name) ? [path] : [];
    });
}
