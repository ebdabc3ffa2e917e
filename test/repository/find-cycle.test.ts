import { expect, it } from 'vitest';
import { findCycle } from './find-cycle.ts';

it('returns the nodes of a cycle in order', () => {
  const cyclic = new Map([
    ['a', ['b', 'c']],
    ['b', []],
    ['c', ['d']],
    ['d', ['b', 'c']],
  ]);
  expect(findCycle(cyclic)).toEqual(['c', 'd', 'c']);
  expect(findCycle(new Map([['a', ['a']]]))).toEqual(['a', 'a']);
});

it('does not report a diamond as a cycle', () => {
  const diamond = new Map([
    ['a', ['b', 'c']],
    ['b', ['d']],
    ['c', ['d']],
  ]);
  expect(findCycle(diamond)).toBeUndefined();
});
