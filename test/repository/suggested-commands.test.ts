import { expect, it } from 'vitest';
import { isTestFile, parseSourceFile, readSourceFiles } from '../../scripts/source-tree.ts';
import { findUnquotedCommands } from './command-rule.ts';

it.each([
  ['`run lockstep kv get ${path}`', true],
  ['`lockstep write a/${name} b=c`', true],
  ['`lockstep ${noun} history`', true],
  ['`lockstep login --context="${name}"`', true],
  ["'lockstep read ' + path", true],
  ["['lockstep', 'read', path].join(' ')", true],
  ["formatSuggestedCommand('kv get', options, [`--version=${version}`])", true],
  ['`run ${shell`lockstep kv get ${path}`}`', false],
  ['`lockstep up is already running in ${folder}`', false],
  ['`run lockstep unseal, ${count} times`', false],
])('recognizes whether %s has an unquoted value', (code, isUnquoted) => {
  expect(findUnquotedCommands(parseSourceFile('example.ts', code))).toEqual(isUnquoted ? [1] : []);
});

it('builds every suggested command with the `shell` template of contract/base/command-line', () => {
  const found = readSourceFiles()
    .filter(({ path }) => path.startsWith('packages/') && !isTestFile(path))
    .flatMap((file) => findUnquotedCommands(file).map((line) => `${file.path}:${line}`));
  expect(found).toEqual([]);
});
