import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export type Versions = { readonly [name: string]: string };

/** The parts of a package.json that packaging reads or writes. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports?: { readonly [subpath: string]: string };
  readonly dependencies?: Versions;
  readonly optionalDependencies?: Versions;
  readonly scripts?: { readonly [name: string]: string | undefined };
  readonly [other: string]: unknown;
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

export function writeManifest(folder: string, manifest: Manifest): void {
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

/** Returns the directories of all packages installed under `folder`, recursively. */
export function installedIn(folder: string): readonly string[] {
  return globSync('node_modules/{*,@*/*}/package.json', { cwd: folder })
    .map((file) => join(folder, file, '..'))
    .flatMap((found) => [found, ...installedIn(found)]);
}
