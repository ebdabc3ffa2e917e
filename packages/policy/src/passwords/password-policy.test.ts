import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { policyEngine } from '../engine.ts';
import { parsePasswordPolicy } from './password-policy.ts';

const letters = 'rule "charset" { charset = "abc" min-chars = 2 }';

test.each([
  [`length = 3\n${letters}`, /between 4 and 100 characters/],
  [`length = 101\n${letters}`, /between 4 and 100 characters/],
  [letters, /between 4 and 100/],
  ['length = 20', /no charset specified/],
  ['length = 20\nrule "charset" { charset = "" }', /no charset specified/],
  ['length = 20\nrule "charset" { charset = "a\\u0007" }', /printable/],
  ['length = 5\nrule "charset" { charset = "abc" min-chars = 6 }', /at least 6 characters but 5 is specified/],
  ['length = 5\nrule "nope" { charset = "abc" }', /unrecognized rule type "nope"/],
  [`length = 5\nwidth = 3\n${letters}`, /unknown key "width"/],
  ['length = 5\nrule "charset" { charset = "abc" max-chars = 3 }', /not "max-chars"/],
  [`length = -1\n${letters}`, /length must be a whole number/],
  ['length = ', /expected a value, found end of input/],
])('rejects %s', (text, pattern) => {
  expect(() => parsePasswordPolicy(text)).toThrow(pattern);
});

test('accepts the minimum and maximum length, in HCL and JSON', () => {
  expect(parsePasswordPolicy(`length = 4\n${letters}`).length).toBe(4);
  const json = '{"length": 100, "rule": [{"charset": {"charset": "abc", "min-chars": 2}}]}';
  expect(parsePasswordPolicy(json)).toEqual({ length: 100, charsets: [{ characters: 'abc', minCount: 2 }] });
});

test('writes, reads, lists, generates from and deletes a policy', async () => {
  const engine = tryEngine(policyEngine, { random: randomBytes });
  const path = 'policies/password/short';
  await expect(engine.request('list', 'policies/password')).rejects.toMatchObject({ code: 'not-found' });
  await engine.request('write', path, { policy: `length = 8\n${letters}` });
  expect((await engine.request('read', path)).data).toEqual({ policy: `length = 8\n${letters}` });
  expect((await engine.request('list', 'policies/password')).data).toEqual({ keys: ['short'] });
  expect((await engine.request('read', `${path}/generate`)).data?.['password']).toMatch(/^[abc]{8}$/);
  await engine.request('delete', path);
  await expect(engine.request('read', `${path}/generate`)).rejects.toThrow('policy does not exist');
});
