import { expect, it } from 'vitest';
import { mergeText } from './merge-text.ts';

it.each([
  ['additions at the same place', 'a\nb\nours\n', 'a\nb\ntheirs\n', 'a\nb\ntheirs\nours\n'],
  ['changes of different lines', 'A\nb\n', 'a\nB\n', 'A\nB\n'],
  ['a removal and an addition', 'b\n', 'a\nb\nc', 'b\nc\n'],
  ['other line endings', 'A\nb\n', 'a\r\nb\r\nc\r\n', 'A\nb\nc\n'],
  ['the same change', 'A\nb\n', 'A\nb\n', 'A\nb\n'],
  ['no changes of the same line', 'ours\nb\n', 'theirs\nb\n', undefined],
  ['no addition inside a removed range', '', 'a\nx\nb\n', undefined],
])('merges %s', (_, ours, theirs, expected) => {
  expect(mergeText('a\nb\n', ours, theirs)).toBe(expected);
});
