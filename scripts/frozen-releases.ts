import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from './source-tree.ts';

/** What later builds must keep of a release. `npm run generate -- freeze` writes it. */
export interface FrozenRelease {
  readonly version: string;
  readonly factVersion: number;
  /** The SHA-256 hash of the fact version's recording, in hexadecimal. */
  readonly recordingHash: string;
  /** The same for the definitions of the stored protobuf messages. */
  readonly schemaHash: string;
  /**
   * The access and request fields of each HTTP operation, such as `(sudo)! name:string! type:string type=ec type?=ec`.
   * `!` marks a requirement, `=` an allowed value, and `?=` a default.
   */
  readonly operations: { readonly [operation: string]: string };
}

export const frozenReleasesFolder: string = join(repositoryRoot, 'test/integration/cluster/releases/testdata');

export function readFrozenReleases(): readonly FrozenRelease[] {
  return readdirSync(frozenReleasesFolder).map((name) =>
    JSON.parse(readFileSync(join(frozenReleasesFolder, name), 'utf8')),
  );
}

export function isFrozen(factVersion: number): boolean {
  return readFrozenReleases().some((release) => release.factVersion === factVersion);
}
