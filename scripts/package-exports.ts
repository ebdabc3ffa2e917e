import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { listFilesByExtension, resolveImport, repositoryRoot, type SourceFile } from './source-tree.ts';

/** Modules for applications and plugin authors. They stay exported even if no package here imports them. */
export const publicModules: readonly string[] = [
  '@lockstep/client',
  '@lockstep/client/client',
  '@lockstep/client/grpc-client',
  '@lockstep/client/http-client',
  '@lockstep/client/authenticated-client',
  '@lockstep/contract/errors',
  '@lockstep/contract/fields',
  '@lockstep/contract/generate-alphanumeric',
  '@lockstep/contract/secret',
  '@lockstep/database-plugin',
  '@lockstep/database-plugin/conformance',
  '@lockstep/database-plugin/database',
  '@lockstep/database-plugin/define',
  '@lockstep/database-plugin/login-refused',
];

/**
 * Computes the `exports` field of each package.json. A module is exported if it is in `publicModules` or if a source
 * file refers to it as `@lockstep/…`.
 *
 * @returns The `exports` fields, keyed by package folder relative to the repository root.
 */
export function computePackageJsonExports(files: readonly SourceFile[]): ReadonlyMap<string, Record<string, string>> {
  // Find `@lockstep/…` in all string literals, not only in imports. Modules used by `require.resolve` or a child
  // process must be exported too.
  const used = files.flatMap(({ code }) => code.match(/(?<=['"])@lockstep\/[\w./-]+(?=['"])/g) ?? []);
  const folders = listFilesByExtension(['package.json'], ['packages', 'test']).map((path) => posix.dirname(path));
  const result = new Map<string, Record<string, string>>(folders.map((folder) => [folder, {}]));
  for (const specifier of [...new Set([...publicModules, ...used])].sort()) {
    const path = resolveImport('', specifier);
    if (path === undefined || !existsSync(join(repositoryRoot, path))) continue;
    for (const [folder, exports] of result) {
      if (path.startsWith(`${folder}/`))
        exports[specifier.replace(/^@lockstep\/[^/]+/, '.')] = `.${path.slice(folder.length)}`;
    }
  }
  return result;
}
