import { expect, test } from 'vitest';
import { formatFieldChange } from './change-text.ts';

test.each([
  [7200, '1h', ['x: 7200 → 1h']],
  [null, 'a\nb\n', ['x:', '+ a', '+ b']],
  ['a\nb\nc\nd\nold\ne\n', 'a\nb\nc\nd\nnew\ne\n', ['x:', '…', 'c', 'd', '- old', '+ new', 'e']],
  [['a', 'b'], ['CREATE a', 'GRANT b, c'], ['x: [a, b] → ["CREATE a", "GRANT b, c"]']],
  [undefined, '1h', ['x: 1h']],
  ['a\nb\nc', 'b\nd', ['x:', '- a', 'b', '- c', '+ d']],
  ['a\r\nb', 'a\nb', ['x: only its spacing changes']],
  ['path "a" {}', 'path "a"  {}\npath "ab" {}', ['x:', 'path "a"  {}', '+ path "ab" {}']],
  ['#\npath "a {" {}', '#\npath "a  {" {}', ['x:', '#', '- path "a {" {}', '+ path "a  {" {}']],
])('formats a change from %j to %j', (now, desired, lines) => {
  expect(formatFieldChange('x', { now, wanted: desired }).trim().split(/\n */)).toEqual(lines);
});
