import { expect, test } from 'vitest';
import { formatMultiColumnTable } from './text-table.ts';

const id = '0b9e1c52-7a3f-4d86-9c10-5e2f8a7b6d41';
const headings = ['Host', 'ID', 'Last error'];
const rows = [['web-1', id, 'the database refused the login']];
const format = (width?: number): string => formatMultiColumnTable(headings, rows, { width, details: [['a note']] });

test.each([
  [undefined, [`web-1    ${id}    the database refused the login`]],
  [79, [`web-1    ${id}    the database refused the login`]],
  [78, [`web-1  ${id}  the database refused the login`]],
  [65, [`web-1  ${id}  the database refused`, `${' '.repeat(45)}the login`]],
  [64, ['web-1  the database refused the login', `  ID: ${id}`]],
])('fits a row to the width %s', (width, lines) => {
  expect(format(width).split('\n').slice(2)).toEqual([...lines, '  a note', '']);
});

test('indents the rest of a first cell', () => {
  expect(formatMultiColumnTable(['Principal', 'Can'], [[`token ci ${id}`, 'read']], { width: 44 })).toMatch(
    new RegExp(`\\ntoken ci +read\\n  ${id}\\n$`),
  );
});

test('keeps every word at any width, and exceeds the width only with a single word', () => {
  const words = [...headings, ...rows.flat()].flatMap((cell) => cell.split(' '));
  for (let width = 1; width <= 80; width++) {
    const lines = format(width).split('\n');
    expect(lines.flatMap((line) => line.split(/:? |:$/))).toEqual(expect.arrayContaining(words));
    expect(lines.filter((line) => line.length > width && line.trim().includes(' '))).toEqual([]);
  }
});
