import { expect, test } from 'vitest';
import { describeGains } from './access-gains.ts';

const rule = (path: string, capabilities: string, more = ''): string =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities.split(' '))}\n${more} }\n`;
const template = (accessor: string): string => rule(`a/{{identity.entity.aliases.${accessor}.name}}`, 'read');

test.each([
  ['', rule('a', 'read'), 'read on a'],
  [rule('a/b', 'read'), rule('a/*', 'read update'), 'read/update on a/*, update on a/b'],
  [rule('a/*', 'read'), rule('a/b', 'read'), ''],
  [rule('a/*', 'read') + rule('a/b', 'deny'), rule('a/*', 'read'), 'read on a/b'],
  [rule('a', 'deny'), '', 'the end of the deny on a'],
  [rule('a', 'update', 'denied_parameters = { "ttl" = [] }'), rule('a', 'update'), 'other parameters on a'],
  [template('auth_old'), template('auth_new'), ''],
  ['', template('auth_new'), 'read on a/{{identity.entity.aliases.ACCESSOR.name}}'],
  ['not a policy', rule('a', 'read'), 'read on a'],
])('from %j to %j, the gain is %j', (before, after, gains) => {
  expect(describeGains(before, after)).toBe(gains);
});
