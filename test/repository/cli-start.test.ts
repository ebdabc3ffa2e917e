// Each module that a command imports delays its start. See scripts/bundle/README.md.
import { expect, it } from 'vitest';
import { listImports, readSourceFiles, resolveImport } from '../../scripts/source-tree.ts';

const files = new Map(readSourceFiles().map((file) => [file.path, file]));

/** Lists the modules and the libraries that the CLI imports before it can run the command in `path`. */
function listLoaded(path: string): readonly string[] {
  const loaded = new Set(['packages/cli/src/main.ts', `packages/cli/src/${path}`]);
  for (const from of loaded) {
    const file = files.get(from);
    for (const { specifier, isType, isLazy } of file === undefined ? [] : listImports(file))
      if (!isType && !isLazy && !specifier.startsWith('node:')) loaded.add(resolveImport(from, specifier) ?? specifier);
  }
  return [...loaded];
}

it.each([
  ['api/kv/kv.ts', 150],
  ['api/paths/generic.ts', 120],
  ['program/completion/candidates.ts', 100],
])('%s needs at most %i modules, and no library but the parser of arguments', (path, modulesMax) => {
  const loaded = listLoaded(path);
  expect(loaded.filter((name) => !files.has(name))).toEqual(['commander']);
  expect(loaded.length).toBeLessThanOrEqual(modulesMax);
});
