import { expect, test } from 'vitest';
import { listFilesByExtension } from '../../scripts/source-tree.ts';
import { systemTests } from '../../scripts/tasks.ts';
import { allowedSkipCountsByFile, suitePaths, listSuiteTestFiles } from '../../scripts/test-suites.ts';

const files = listFilesByExtension(['.test.ts']);
const paths = Object.values(suitePaths).flat();

test('every listed path matches a test file', () => {
  const listed = [...paths, ...Object.keys(allowedSkipCountsByFile)];
  expect(listed.filter((path) => !files.some((file) => `${file}/`.startsWith(`${path}/`)))).toEqual([]);
});

test('no path is listed twice', () => {
  expect(paths).toEqual([...new Set(paths)]);
});

test('the steps of .ci/run run every test file exactly once, except for the kubernetes, mysql and rotation suites', () => {
  const args = ['suites', 'docs', 'install'].flatMap((name) => systemTests[name]?.args ?? []);
  const excluded = ['kubernetes', 'mysql', 'rotation'];
  const suites = ['unit', 'integration', ...excluded, ...args.map((arg) => arg.replace('--suite=', ''))];
  expect(suites.flatMap((suite) => listSuiteTestFiles([suite])).sort()).toEqual(files);
});
