import { expect, test } from 'vitest';
import { isJsonEqual } from './kv-secrets.ts';

test.each([
  ['9007199254740993', '9007199254740992', false],
  ['0.10000000000000000001', '0.1', false],
  ['1e400', '2e400', false],
  ['-1', '1', false],
  ['10', '1', false],
  ['1', '".1e1"', false],
  ['9007199254740993', '9007199254740993', true],
  ['1.50', '15E-1', true],
  ['0.010', '1e-2', true],
  ['100', '1e+2', true],
  ['0.0', '0', true],
])('%s equals %s: %s', (a, b, expected) => {
  expect(isJsonEqual({ list: [JSON.rawJSON(a)] }, { list: [JSON.rawJSON(b)] })).toBe(expected);
});
