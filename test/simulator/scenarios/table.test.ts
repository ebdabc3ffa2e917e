import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const root = new URL('../../..', import.meta.url);
const table = readFileSync(new URL('test/simulator/SCENARIOS.md', root), 'utf8');
const rows = [...table.matchAll(/^\| (.+) \| `(.+)` \| (.+) \|$/gm)].map(([, scenario = '', file = '', name = '']) => {
  return { scenario, file, name };
});

test('SCENARIOS.md lists more than 50 scenarios', () => {
  expect(rows.length).toBeGreaterThan(50);
});

test('parses every table row', () => {
  const lines = table.split('\n').filter((line) => line.startsWith('| ') && !/^\| (scenario|---) \|/.test(line));
  expect(rows).toHaveLength(lines.length);
});

test.each(rows)('$scenario: $name', ({ file, name }) => {
  expect(
    extractTestNames(readFileSync(new URL(file, root), 'utf8')).filter((test) => test.endsWith(name)),
  ).toHaveLength(1);
});

/** Extracts the names of tests and table cases from a source file, excluding skipped tests. */
function extractTestNames(source: string): readonly string[] {
  const calls = /^ *(?:(?:test|it|describe)(?:\.each\([\s\S]*?\))?\(\s*|)(['"`])(.+?)\1(?:,|\])/gm;
  return [...source.matchAll(calls)].map(([, , name = '']) => name);
}
