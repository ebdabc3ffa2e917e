// Harnesses patch the source as it loads. These tests find an outdated patch without running its harness.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { expect, test } from 'vitest';
import { listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';
import { loadMutants } from '../server-simulator/mutant.ts';
import { applySourceEdit } from '../simulator/load-mutant.ts';
import { mutants } from '../simulator/mutants/mutants.ts';
import type { SourcePatch } from '../support/patch-sources.ts';
import { levelDbSyncPatch } from '../support/patch-syncs.ts';

const readSource = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');
const files = listFilesByExtension(['.ts', '.mjs']);
const hookFiles = files.filter((file) => /\b(patchSources|registerHooks)\(/.test(readSource(file)));
const patchModules = hookFiles.filter((file) => /^patchSources\(/m.test(readSource(file)));
const newerBuild = 'test/integration/cluster/upgrade/newer-build.fixture.ts';

const isOutdated = ({ module, from }: SourcePatch): boolean =>
  !files.some((path) => `/${path}`.endsWith(module) && readSource(path).includes(from));

/** Returns an export of `module`, as JSON, from a process that has loaded `preloaded`. */
function readExport(preloaded: string, module: string, name: string): string {
  const script = `import { ${name} } from './${module}';
    process.removeAllListeners('exit');
    console.log(JSON.stringify(${name}));`;
  const args = [`--import=./${preloaded}`, '--input-type=module', '--eval', script];
  return execFileSync(process.execPath, args, { cwd: repositoryRoot, encoding: 'utf8' });
}

test.each(patchModules)('the patches of %s match the current source', (file) => {
  const patches: SourcePatch[] = JSON.parse(readExport(file, 'test/support/patch-sources.ts', 'registeredPatches'));
  expect(patches).not.toEqual([]);
  expect(patches.filter(isOutdated)).toEqual([]);
});

test.each(loadMutants())('server mutant $name matches the current source', ({ patches }) => {
  expect(patches.filter(isOutdated)).toEqual([]);
});

test.each(mutants)('mutant $name matches the current source', ({ edits }) => {
  for (const edit of edits) expect(applySourceEdit(readSource(edit.file), edit)).toContain(edit.to);
});

test('the fsync patch matches the installed LevelDB binding', () => {
  expect(readSource(`node_modules/.pnpm/node_modules${levelDbSyncPatch.module}`)).toContain(levelDbSyncPatch.from);
});

test('the simulated next release raises the fact version, and patches only files that exist', () => {
  const version = readExport(newerBuild, 'packages/contract/src/fact-version.ts', 'newestFactVersion');
  expect(Number(version)).toBe(newestFactVersion + 1);
  const targets = readSource(newerBuild).match(/(?<=')\/[\w/-]+\.ts(?=')/g) ?? [];
  expect(targets.filter((target) => !files.some((path) => `/${path}`.endsWith(target)))).toEqual([]);
});

test('no other file patches modules', () => {
  const known = [
    ...patchModules,
    newerBuild,
    // This hook replaces the same text as the simulated next release.
    'test/integration/cluster/upgrade/older-build.fixture.ts',
    'test/server-simulator/platform/mutant-schemata.ts',
    'test/simulator/load-mutant.ts',
    'test/support/patch-sources.ts',
    'test/support/patch-syncs.ts',
    // These files replace no text of the source.
    'test/faults/sabotages.test.ts',
    'packages/database-plugin/src/process/main.ts',
    'packages/server/src/module-resolver.ts',
  ];
  expect(hookFiles.filter((file) => !known.includes(file))).toEqual([]);
});
