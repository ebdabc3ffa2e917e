import { expect, test } from 'vitest';
import { formatLines, formatSection } from './report-text.ts';

test('a name cannot add a line or an escape sequence', () => {
  const name = 'a\u001B[2J\u009B\u202E\r\nEvidence';
  expect(formatLines([name])).toBe('a?[2J?? Evidence\n');
  expect(formatSection('Callers', { items: [name], total: 2 }, { Name: String, Empty: () => '' })).toBe(
    '\nCallers (first 1 of 2)\nName\n----\na?[2J?? Evidence\n',
  );
});

test('formats more rows than a function can have arguments', () => {
  const items = Array.from({ length: 150_000 }, () => 'a');
  expect(formatSection('Secrets', { items, total: items.length }, { Name: String })).toContain('(150000)');
});
