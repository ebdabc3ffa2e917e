import { expect, it } from 'vitest';
import { mergePolicy } from './merge-policy.ts';

const rule = (path: string, capability = 'read') => `path "${path}" {\n  capabilities = ["${capability}"] # }\n}\n`;
const a = rule('a/{{identity.entity.id}}');
const b = rule('b');
const c = rule('c');

it.each([
  ['additions at the same place', a + b + rule('ours'), `${a + b}\n${c}`, `${a + b}\n${c}${rule('ours')}`],
  ['changes of different rules', c + b, a + rule('b', 'deny'), c + rule('b', 'deny')],
  ['a removal and an addition', b, a + b + c.trim(), b + c],
  ['other line endings', rule('A') + b, (a + b + c).replaceAll('\n', '\r\n'), rule('A') + b + c],
  ['the same change', c + b, c + b, c + b],
  ['no changes of the same line', a + rule('b', 'list'), a + rule('b', 'deny'), undefined],
  ['no changes of the path and the capabilities of one rule', a + c, a + rule('b', 'deny'), undefined],
  ['no addition inside a removed range', '', a + c + b, undefined],
])('merges %s', (_, ours, theirs, expected) => {
  expect(mergePolicy(a + b, ours, theirs)).toBe(expected);
});
