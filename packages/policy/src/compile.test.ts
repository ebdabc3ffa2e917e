import { describe, expect, it } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import { compilePolicy, wildcardPathSegmentsPerPolicyMax } from './compile.ts';
import { policyBytesMax, rulePathLengthMax } from './limits.ts';

function refusalOf(text: string): string {
  try {
    compilePolicy(text);
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'invalid-input') return error.message;
    throw error;
  }
  return 'no error';
}
const rule = (path: string, body = 'capabilities = ["read"]'): string => `path "${path}" { ${body} }`;

describe('rejects a policy that cannot be enforced as written', () => {
  it.each([
    [
      rule('a', 'capabilities = ["raed"]'),
      'unknown capability "raed" (create, read, update, patch, delete, list, scan, subscribe, sudo, deny)',
    ],
    [rule('sys/*', 'capabilities = ["root"]'), 'unknown capability "root"'],
    [rule('a', 'capabilities = "read"'), 'capabilities must be a list'],
    [rule('a', 'capabilities = [1]'), 'a capability must be a string in double quotes'],
    [rule('a', 'capabilities = ["read"] capabilities = ["list"]'), '"capabilities" is given twice'],
    [rule('a', 'policy = "fly"'), 'unknown policy "fly" (deny, read, write, sudo)'],
    [rule('a', 'policy = 1'), 'policy must be a string'],
    [rule('a', 'capabilities = ["read"] constructor = 1'), 'unknown key "constructor"'],
    ...['control_group', 'mfa_methods', 'expiration', 'pagination_limit'].map((key) => [
      rule('a', `capabilities = ["update"]\n ${key} = { "__proto__" = [] }`),
      `line 2, column 2: ${key} is not supported`,
    ]),
    [rule('a', 'allowed_parameters = ["a"]'), 'allowed_parameters must be a block of lists, by parameter'],
    [rule('a', 'allowed_parameters = { "a" = "b" }'), 'the values of "a" must be a list'],
    [rule('a', 'required_parameters = "a"'), 'required_parameters must be a list'],
    [rule('a', 'required_parameters = [1]'), 'a parameter must be a string in double quotes'],
    [rule('a', 'min_wrapping_ttl = "x"'), 'min_wrapping_ttl must be a duration'],
    [rule('a', 'min_wrapping_ttl = []'), 'min_wrapping_ttl must be a duration'],
    [rule('a', 'min_wrapping_ttl = "1h" max_wrapping_ttl = "1m"'), 'max_wrapping_ttl cannot be less than'],
    ['nam = "x"', 'unknown key "nam"'],
    ['path "a" "b" {}', 'a path rule must have exactly one path'],
    ['path = "a"', 'a path rule must be a block'],
    [rule(''), 'the path "" is empty'],
    [rule('/'), 'the path "" is empty'],
    ...['a*b', 'a/*/b', '*/b', '**', 'a+/b', 'a/{{identity.entity.id}}*b'].flatMap((path) => [
      [rule(path, 'capabilities = ["read", "deny"]'), 'would not deny the paths that it seems to'],
      [rule(path, 'policy = "deny"'), 'would not deny the paths that it seems to'],
    ]),
    [rule('+*'), 'contains "+*", which is forbidden'],
    [rule('a/+*'), 'contains "+*", which is forbidden'],
    [rule('a+/+/b'), 'may contain "+" only as a whole segment'],
    [rule('a/../b'), 'must not contain "." or ".."'],
    [rule('a/\\u0000'), 'contains a character that is invalid in request paths'],
    ...['{{identity.entity.id', 'identity.entity.id}}', '{{a}}}}', '{{identity.{{entity}}.id}}', '}}{{'].map((path) => [
      rule(path),
      'has unbalanced "{{" and "}}"',
    ]),
    ...['', 'time.now', 'identity.entity', 'identity.entity.metadata.', 'identity.groups.id.a.name'].map((name) => [
      rule(`a/{{${name}}}`),
      `uses "${name}", which is not an identity attribute`,
    ]),
    [rule('a/{{ identity.login.auth_kubernetes_1.metadata.pod_name }}'), 'only the templates of roles'],
    [rule('a/x{{identity.entity.id}}/+b'), 'may contain "+" only as a whole segment'],
  ])('%j', (text, message) => {
    expect(refusalOf(text)).toContain(message);
  });

  it('enforces the policy size limit', () => {
    const padPolicy = (bytes: number): string => rule('a').padEnd(bytes, '#');
    expect(refusalOf(padPolicy(policyBytesMax))).toBe('no error');
    expect(refusalOf(padPolicy(policyBytesMax + 1))).toBe('policy must be at most 524288 bytes long');
  });

  it('enforces the limit on segments in paths with "+"', () => {
    const buildWildcardRule = (segments: number): string => `path "${'+/'.repeat(segments - 1)}a" { policy = "read" }`;
    const full = Array.from({ length: 8 }, () => buildWildcardRule(wildcardPathSegmentsPerPolicyMax / 8)).join('\n');
    expect(refusalOf(full)).toBe('no error');
    expect(refusalOf(`${full}\n${buildWildcardRule(2)}`)).toMatch(
      /"\+" have 16386 segments together, but may have at most 16384$/,
    );
  });

  it('enforces the path length limit', () => {
    expect(refusalOf(rule('a'.repeat(rulePathLengthMax)))).toBe('no error');
    expect(refusalOf(rule('a'.repeat(rulePathLengthMax + 1)))).toMatch(/is longer than 4096 characters$/);
  });
});

it('HCL and both forms of JSON compile to the same rules', () => {
  const hcl = compilePolicy(
    'path "kv/*" { capabilities = ["read", "list"] }\npath "sys/+" { capabilities = ["deny"] }',
  );
  const body = '"kv/*":{"capabilities":["read","list"]}';
  const denied = '"sys/+":{"capabilities":["deny"]}';
  expect(compilePolicy(`{"path":{${body},${denied}}}`).rules).toEqual(hcl.rules);
  expect(compilePolicy(`{"path":[{${body}},{${denied}}]}`).rules).toEqual(hcl.rules);
});
