import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clientSuites } from './runner/catalog.ts';
import { parseClientSuiteResult, updateClientResultsTable } from './runner/result.ts';
import { type Command, runProgram } from './runner/run-program.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

test.each<[string, Command, number, number]>([
  ['passes its checks', ['sh', '-c', 'echo ok a; echo ok b'], 2, 0],
  ['fails a check', ['sh', '-c', 'echo ok a; echo FAIL b'], 1, 1],
  ['crashes before its first check', ['sh', '-c', 'exit 3'], 0, 1],
  ['is killed after a check', ['sh', '-c', 'echo ok a; kill -9 $$'], 1, 1],
  ['runs no check', ['sh', '-c', 'echo version 1'], 0, 1],
  ["can't be started", ['no-such-client'], 0, 1],
])('counts the results of a client that %s', async (_, command, passed, failed) => {
  const result = parseClientSuiteResult(await runProgram(command, {}));
  expect([result.passed.length, result.failed.length, result.skipped.length]).toEqual([passed, failed, 0]);
});

test('the page has one row for each client, and says which ones run by default', () => {
  const page = readFileSync(join(repositoryRoot, 'docs/reference/clients.md'), 'utf8');
  const rows = [...page.matchAll(/^\| \[`([\w-]+)`\].* \| (yes|no) \| /gm)];
  expect(rows.map(([, name, isDefault]) => [name, isDefault === 'yes'])).toEqual(
    clientSuites.map((one) => [one.name, one.isQuick]),
  );
});

test('an update changes one row and keeps the count of the other server', () => {
  const page = '| [`a-b`](x) | 1 | 5 of 5 | 5 of 5 |\n| [`a`](x) | 1 | 4 of 4 | 3 of 4 |\n';
  const result = { version: '2', passed: ['p'], failed: ['f'], skipped: ['s'] };
  expect(updateClientResultsTable(page, 'a', 'Lockstep', result)).toBe(page.replace('1 | 4 of 4', '2 | 1 of 3'));
});
