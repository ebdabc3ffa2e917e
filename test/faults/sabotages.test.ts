import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const folder = fileURLToPath(new URL('.', import.meta.url));
const sabotages = globSync(['*/*.mjs', '../compatibility/differential/*.mjs'], { cwd: folder });

/** Script that imports all of a node's modules, so that every patch is applied. */
const loadNode = "await import('@lockstep/server/node/open-node')";

test('finds the sabotage modules', () => {
  expect(sabotages).toContain('chaos/ack-before-quorum.mjs');
});

const load = (nodeArguments: readonly string[]): { readonly status: number | null; readonly stderr: string } =>
  spawnSync(process.execPath, [...nodeArguments, '--input-type=module', '--eval', loadNode], {
    cwd: folder,
    encoding: 'utf8',
  });

test('fails if a patched module is never loaded', () => {
  const patch =
    "import { patchSources } from '../support/patch-sources.ts'; patchSources([{ module: '/nowhere.ts', from: 'a', to: 'b' }]);";
  const { status, stderr } = load([
    '--import',
    `data:text/javascript,${encodeURIComponent(patch.replace('../', `${import.meta.url}/../../`))}`,
  ]);
  expect(stderr).toContain('not loaded, so not changed: /nowhere.ts');
  expect(status).toBe(1);
});

// Check that each bug-injection patch still matches the source. An outdated patch crashes the node, and a fault test
// could mistake that crash for the injected bug.
test.each(sabotages)('%s applies to the current sources', (file) => {
  const { status, stderr } = load(['--import', `./${file}`]);
  expect(stderr).toBe('');
  expect(status).toBe(0);
});
