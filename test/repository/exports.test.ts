import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readManifest } from '../../scripts/package/manifests.ts';
import { computePackageJsonExports, publicModules } from '../../scripts/package-exports.ts';
import { resolveImport, repositoryRoot, readSourceFiles } from '../../scripts/source-tree.ts';

test.each([...computePackageJsonExports(readSourceFiles())])(
  '%s exports exactly the modules in use (npm run fix updates the list)',
  (folder, exports) => {
    expect(readManifest(join(repositoryRoot, folder)).exports).toEqual(exports);
  },
);

test.each(publicModules)('the public module %s exists', (specifier) => {
  expect(existsSync(join(repositoryRoot, resolveImport('', specifier) ?? specifier))).toBe(true);
});
