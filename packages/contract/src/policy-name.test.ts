import { expect, test } from 'vitest';
import { parsePolicyName, policyNameLengthMax } from './policy-name.ts';

test.each([
  '',
  ' web',
  'web ',
  'ｗeb',
  'ｒｏｏｔ',
  'Kelvin\u212a',
  '..',
  '{{.team}}',
  'a\n',
  'a,b',
  'a*',
  '/a',
  'a/',
  'a//b',
  'a"',
])('rejects the policy name %j', (name) => {
  expect(() => parsePolicyName('policies', name)).toThrow(/^policies must be ascii letters/);
});

test('enforces the maximum name length', () => {
  expect(parsePolicyName('name', 'a'.repeat(policyNameLengthMax))).toHaveLength(policyNameLengthMax);
  expect(() => parsePolicyName('name', 'a'.repeat(policyNameLengthMax + 1))).toThrow(
    'name must be at most 128 characters',
  );
});

test.each([
  ['Web', 'web'],
  ['ROOT', 'root'],
  ['team/App-1.x', 'team/app-1.x'],
  ['_a', '_a'],
  ['Team:Ann@shop.test', 'team:ann@shop.test'],
  ['Domain Admins (EU)', 'domain admins (eu)'],
  ['-web', '-web'],
])('normalizes %s to %s', (name, retained) => {
  expect(parsePolicyName('name', name)).toBe(retained);
});
