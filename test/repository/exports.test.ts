import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readManifest } from '../../scripts/package/manifests.ts';
import { computeExports, publicModules } from '../../scripts/package-exports.ts';
import { resolveImport, root, sourceFiles } from '../../scripts/source-tree.ts';

test.each([...computeExports(sourceFiles())])(
  '%s exports exactly the modules in use (npm run fix updates the list)',
  (folder, exports) => {
    expect(readManifest(join(root, folder)).exports).toEqual(exports);
  },
);

test.each(publicModules)('the public module %s exists', (specifier) => {
  expect(existsSync(join(root, resolveImport('', specifier) ?? specifier))).toBe(true);
});
