import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';
import { systemTests } from '../../scripts/tasks.ts';
import { allowedSkipCountsByFile, suiteFolders, listSuiteTestFiles } from '../../scripts/test-suites.ts';

const files = listFilesByExtension(['.test.ts']);
const paths = Object.values(suiteFolders).flat();

test('every listed path matches a test file', () => {
  const listed = [...paths, ...Object.keys(allowedSkipCountsByFile)];
  expect(listed.filter((path) => !files.some((file) => `${file}/`.startsWith(`${path}/`)))).toEqual([]);
});

const ciScript = join(repositoryRoot, '.ci/run');
const readFile = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');

interface Step {
  readonly part: string;
  readonly name: string;
  readonly tools: readonly string[];
  readonly command: string;
}

/** Returns the steps that `.ci/run` selects for the arguments. */
function listSteps(...args: readonly string[]): readonly Step[] {
  const lines = execFileSync(ciScript, ['--list', ...args], { encoding: 'utf8' }).trimEnd();
  return lines.split('\n').map((line) => {
    const [part = '', name = '', tools = '', command = ''] = line.split('\t');
    return { part, name, tools: tools === '-' ? [] : tools.split(','), command };
  });
}

const gate = listSteps();
const full = listSteps('full');
const systemTestsInFullRun = full.flatMap(({ command }) => /^npm run test:system -- (\S+)/.exec(command)?.[1] ?? []);

test('the full run has every system test', () => {
  expect(new Set(systemTestsInFullRun)).toEqual(new Set(Object.keys(systemTests)));
});

test('the full run has every suite and every test file', () => {
  const args = [...new Set(systemTestsInFullRun)].flatMap((name) => systemTests[name]?.args ?? []);
  const suites = ['unit', 'integration', ...args.flatMap((arg) => /^--suite=(.+)/.exec(arg)?.[1] ?? [])];
  expect(full.map(({ command }) => command)).toContain('npm test');
  expect(suites.toSorted()).toEqual(Object.keys(suiteFolders).sort());
  expect(suites.flatMap((suite) => listSuiteTestFiles([suite])).sort()).toEqual(files);
});

test('the gate starts with npm test, and the full run has each of its steps', () => {
  expect(gate[0]).toMatchObject({ command: 'npm test', tools: [] });
  expect(full.map(({ name }) => name)).toEqual(expect.arrayContaining(gate.map(({ name }) => name)));
});

test('the parts in the nightly workflow add up to the full run', () => {
  const parts = /part: \[(.+)\]/.exec(readFile('.github/workflows/ci.yaml'))?.[1]?.split(', ') ?? [];
  expect(parts.flatMap((part) => listSteps('full', part))).toEqual(full);
});

test('.ci/install-tools has every tool that a step needs', () => {
  const script = readFile('.ci/install-tools');
  const tools = [...gate, ...full].flatMap((step) => step.tools);
  expect(tools.filter((tool) => !script.includes(`\n${tool} `))).toEqual([]);
});

test.each(['nothing', ''])('.ci/run rejects the name "%s"', (name) => {
  expect(spawnSync(ciScript, ['--list', 'full', name]).status).toBe(2);
});

test('the runner rejects a path that matches no test file, also beside one that does', () => {
  const args = ['scripts/test.ts', '--suite=unit', 'find-cycle.test.ts', 'missing.test.ts'];
  const result = spawnSync(process.execPath, args, { cwd: repositoryRoot, encoding: 'utf8' });
  expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining('"missing.test.ts"') });
});
