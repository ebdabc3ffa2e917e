import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { formatCostTable, readRecordedCosts } from './cost-table.ts';

test('shows the change of each cell that has a positive recorded cost', () => {
  const table = { read: { many: 110, one: 450 }, audit: { many: 20, one: 30 }, added: { many: 5, one: 7 } };
  const recorded = { read: { many: 100, one: 500 }, audit: { many: 20, one: -4 }, removed: { many: 1 } };
  expect(formatCostTable(table, recorded)).toEqual([
    'µs of CPU time per request        many         one',
    'read                        110 (+10%)  450 (-10%)',
    'audit                         20 (+0%)          30',
    'added                                5           7',
  ]);
});

test.each([
  ['missing.json', 'ENOENT'],
  ['against-bao.json', 'it is not a result of the layers benchmark'],
])('refuses to compare with %s', (name, reason) => {
  const file = fileURLToPath(new URL(`../../results/${name}`, import.meta.url));
  expect(() => readRecordedCosts(file)).toThrow(reason);
});
