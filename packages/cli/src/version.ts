import { createRequire } from 'node:module';

/** Returns the version, with the commit that a release records in its package.json. A checkout has no such record. */
export function describeVersion(): string {
  const { version, gitHead } = readManifest();
  return gitHead === undefined ? version : `${version} (commit ${gitHead})`;
}

/** Returns the version alone, such as `1.2.3`. */
export const readVersion = (): string => readManifest().version;

function readManifest(): { readonly version: string; readonly gitHead?: string } {
  return createRequire(import.meta.url)('../package.json');
}
