import { createRequire } from 'node:module';

/** Returns the version, with the commit that a release records in its package.json. A checkout has no such record. */
export function describeVersion(): string {
  const { version, gitHead }: { readonly version: string; readonly gitHead?: string } = createRequire(import.meta.url)(
    '../package.json',
  );
  return gitHead === undefined ? version : `${version} (commit ${gitHead})`;
}
