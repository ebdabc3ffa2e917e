import { withWorkBudgetSync } from '@lockstep/contract/work-budget';
import { expect, test } from 'vitest';
import { buildAcl } from './acl.ts';
import { compilePolicy } from './compile.ts';
import { aclSizeMax, policyBytesMax } from './limits.ts';
import { readPolicies } from './read-policy.ts';

const tooLarge = 'exceed the combined size limit';

test("limits the combined size of a token's policies, except with root", () => {
  const stored = Buffer.alloc(policyBytesMax, '#');
  const state = { get: () => stored };
  const names = Array.from({ length: aclSizeMax / policyBytesMax }, (_, at) => `p${at}`);
  expect(readPolicies(state, names)).toHaveLength(names.length);
  expect(() => readPolicies(state, [...names, 'more'])).toThrow(tooLarge);
  expect(readPolicies(state, [...names, 'more', 'root'])).toMatchObject([{ name: 'root' }]);
});

test('counts the names of missing policies toward that size', () => {
  const names = Array.from({ length: 10_000 }, (_, at) => `p${at}`);
  const state = { get: () => undefined };
  expect(readPolicies(state, names.slice(0, 1_000))).toEqual([]);
  expect(() => readPolicies(state, names)).toThrow(tooLarge);
});

test('counts expanded templates toward that size', () => {
  const acl = buildAcl([compilePolicy('path "{{identity.entity.name}}" { policy = "deny" }'.repeat(500))]);
  const expand = (name: string): unknown =>
    acl.forIdentity({ entity: { id: 'a', name, metadata: new Map(), aliases: [] }, groups: [] });
  expand('ann');
  expect(() => expand('+/'.repeat(256))).toThrow(tooLarge);
});

test('charges parameter constraints to the work budget', () => {
  const acl = buildAcl([
    compilePolicy(`path "a" { policy = "write" denied_parameters = { a = [${'"*ab*",'.repeat(1000)}] } }`),
  ]);
  const allows = (a: string): boolean =>
    withWorkBudgetSync(() => acl.allows('a', 'update', { parameters: { a }, wrapSeconds: undefined }));
  expect(allows('c')).toBe(true);
  expect(() => allows('c'.repeat(100_000))).toThrow('work budget');
});
