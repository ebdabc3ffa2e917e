import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';
import { gateFiles } from '../../scripts/ci/gate-files.ts';
import { selectSteps } from '../../scripts/ci/step.ts';
import { defaultSuites, steps, suiteFolders, systemTests } from '../../scripts/ci/steps.ts';
import { allowedSkipCountsByFile, listSuiteTestFiles } from '../../scripts/test-suites.ts';

const files = listFilesByExtension(['.test.ts']);
const paths = Object.values(suiteFolders).flat();

test('every listed path matches a test file', () => {
  const listed = [...paths, ...gateFiles, ...Object.keys(allowedSkipCountsByFile)];
  expect(listed.filter((path) => !files.some((file) => `${file}/`.startsWith(`${path}/`)))).toEqual([]);
});

const ciScript = join(repositoryRoot, '.ci/run');
const readFile = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');

const gate = selectSteps(steps, ['gate']);
const full = selectSteps(steps, ['full']);
const long = selectSteps(steps, ['long']);
const systemTestsInTiers = long.flatMap(({ command }) => /^npm run test:system -- (\S+)/.exec(command)?.[1] ?? []);

test('the long tier has every system test', () => {
  expect(new Set(systemTestsInTiers)).toEqual(new Set(Object.keys(systemTests)));
});

test('the long tier has every suite and every test file', () => {
  const args = [...new Set(systemTestsInTiers)].flatMap((name) => systemTests[name]?.args ?? []);
  const suites = [...defaultSuites, ...args.flatMap((arg) => /^--suite=(.+)/.exec(arg)?.[1] ?? [])];
  expect(full.map(({ command }) => command)).toContain('npm test');
  expect(suites.toSorted()).toEqual(Object.keys(suiteFolders).sort());
  expect(suites.flatMap((suite) => listSuiteTestFiles([suite])).sort()).toEqual(files);
});

test('the gate starts with npm test, and the full run has each of its steps', () => {
  expect(gate[0]).toMatchObject({ command: 'npm test', tools: [] });
  expect(full.map(({ name }) => name)).toEqual(expect.arrayContaining(gate.map(({ name }) => name)));
});

test('the full tier omits no system test except vm', () => {
  const names = full.map(({ command }) => command.split(' ')[4]);
  expect(Object.keys(systemTests).filter((name) => !names.includes(name))).toEqual(['vm']);
});

test('no two steps or parts share a name, and no two steps share a command', () => {
  const names = [...new Set(steps.map(({ part }) => part)), ...steps.flatMap(({ name, command }) => [name, command])];
  expect(names).toEqual([...new Set(names)]);
});

test.each(['full', 'long'])('the parts of the %s tier, which the workflow runs as jobs, add up to it', (tier) => {
  const selected = selectSteps(steps, [tier]);
  expect(selectSteps(steps, [tier, ...selected.map(({ part }) => part)])).toEqual(selected);
});

test('the gate needs no other program, and no privilege', () => {
  expect(gate.filter(({ tools, privilege = 'linux' }) => tools.length > 0 || privilege !== 'linux')).toEqual([]);
});

test('npm test has no file that uses /dev/full, prlimit or another loopback address as its source', () => {
  const pattern = /'(\/dev\/full|prlimit)'|[{,] localAddress\b/;
  expect(listSuiteTestFiles(defaultSuites).filter((file) => pattern.test(readFile(file)))).toEqual([]);
});

test('.ci/install-tools has every tool that a step needs', () => {
  const script = readFile('.ci/install-tools');
  const tools = steps.flatMap((step) => step.tools);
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
