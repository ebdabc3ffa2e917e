import { describe, expect, it, test } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import { type PolicyTestResult, parsePolicyTestFile, runPolicyTests } from './policy-tests.ts';

const web = `path "secret/data/web/*" { capabilities = ["read", "list"] }
  path "secret/data/web/key" { capabilities = ["deny"] }
  path "auth/token/create" { capabilities = ["update"] allowed_parameters = { "ttl" = ["1h"] } }
  path "home/{{identity.entity.metadata.team}}/*" { capabilities = ["update"] }`;
const admin = 'path "sys/seal" { capabilities = ["update", "sudo"] }';

function runTests(text: string): readonly PolicyTestResult[] {
  const sources = [
    { name: 'web', text: web },
    { name: 'admin', text: admin },
  ];
  return runPolicyTests(parsePolicyTestFile(text).expected, sources);
}

describe('invalid policy test files', () => {
  it.each([
    ['', 'no expect block found'],
    ['policies = ["a.hcl"]', 'no expect block found'],
    ['expected "a" {}', 'unknown key "expected"'],
    ['expect "a" {}', 'empty expect block for "a"'],
    ['expect "a" { may = ["read"] }', 'unknown key "may"'],
    ['expect "a" { can = ["raed"] }', 'unknown capability "raed"'],
    ['expect "a" { can = ["deny"] }', 'unknown capability "deny"'],
    ['expect "a" { can = "read" }', 'can must be a list'],
    ['expect = "a"', 'expected a block'],
    ['expect "a" { can = ["read"] parameters = [] }', 'parameters must be a block'],
    ['expect "a" { can = ["read"] wrap_ttl = "soon" }', 'wrap_ttl must be a duration'],
    ['identity { groups = ["ops"] }', 'expected a block: groups = { ops = { metadata'],
    ['identity { groups { name = "ops" } }', 'expected a block: groups = { ops = { metadata'],
    ['identity { team = "a" }', 'unknown key "team" (id, name, metadata, aliases, groups are known)'],
    ['policies = "a.hcl"', 'policies must be a list'],
  ])('%s', (text, message) => {
    expect(() => parsePolicyTestFile(text)).toThrow(LockstepError);
    expect(() => parsePolicyTestFile(text)).toThrow(message);
  });
});

test('reports a result, reason and line for each capability', () => {
  const text = `# The web server
expect "secret/data/web/config" { can = ["read", "update"] cannot = ["delete"] }
expect "secret/data/web/key" {
  cannot = ["read"]
}`;
  expect(runTests(text)).toEqual([
    {
      line: 2,
      path: 'secret/data/web/config',
      capability: 'read',
      expected: 'can',
      passed: true,
      reason: 'the rule for "secret/data/web/*" (in web) allows it',
    },
    expect.objectContaining({
      capability: 'update',
      expected: 'can',
      passed: false,
      reason: 'the rule for "secret/data/web/*" (in web) grants read, list, but not update',
    }),
    expect.objectContaining({ capability: 'delete', expected: 'cannot', passed: true }),
    expect.objectContaining({ line: 3, passed: true, reason: 'the rule for "secret/data/web/key" denies it (in web)' }),
  ]);
});

it.each([
  ['expect "sys/seal" { can = ["update", "sudo"] }', true],
  ['expect "sys/seal" { policies = ["web"] can = ["update"] }', false],
  ['expect "sys/seal" { policies = ["web"] cannot = ["sudo"] }', true],
  ['expect "secret/data/web" { cannot = ["list"] }', false],
  ['expect "/secret/data/web/a" { can = ["list"] }', true],
  ['expect "auth/token/create" { can = ["update"] parameters = { ttl = "1h" } }', true],
  ['expect "auth/token/create" { can = ["update"] parameters = { ttl = "2h" } }', false],
  ['expect "home/blue/a" { can = ["update"] }', false],
  ['identity { metadata = { team = "blue" } } expect "home/blue/a" { can = ["update"] }', true],
  ['expect "home/blue/a" { can = ["update"] identity = { metadata { team = "blue" } } }', true],
  ['{"expect": {"secret/data/web/a": {"can": ["read"]}}}', true],
])('%s: %s', (text, passes) => {
  expect(runTests(text).every((outcome) => outcome.passed)).toBe(passes);
});
