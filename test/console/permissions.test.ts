// Compares the console's evaluation of a token's rules with the server's.
import { parsePermissions, type Permissions } from '@lockstep/console/api/permissions';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import { compilePolicy } from '@lockstep/policy/compile';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { formatResultantAcl } from '@lockstep/policy/resultant-acl';
import { expect, it } from 'vitest';

type Rules = { readonly [path: string]: string };

function compile(rules: Rules): Acl {
  const lines = Object.entries(rules).map(([path, name]) => `path "${path}" { capabilities = ["${name}"] }`);
  return buildAcl([compilePolicy(lines.join('\n'))]);
}

const parse = (rules: Rules): Permissions => parsePermissions(formatResultantAcl(compile(rules), true), '', false);

it('decides like the server for every pair of rules', () => {
  const patterns = [
    '*',
    'a*',
    'a/*',
    'a/',
    'a/b',
    'a/b/',
    'a/b*',
    'a/b/*',
    'a/+',
    '+/b',
    '+/*',
    'a/+/c',
    '+/+/c',
    '+/b/*',
    'a/+/*',
  ];
  const given = { parameters: {}, wrapSeconds: undefined };
  for (const [granted, other] of patterns.flatMap((a) => patterns.map((b) => [a, b] as const)))
    for (const [capability, suffix] of [
      ['read', ''],
      ['list', '/'],
    ] as const) {
      const rules = { [other]: 'update', [granted]: capability };
      const acl = compile(rules);
      const { can } = parse(rules);
      for (const path of ['a', 'ab', 'a/b', 'a/bc', 'x/b', 'a/b/c', 'a/x/c', 'x/b/c/d'].map((name) => name + suffix))
        expect(can(path, capability), `${path} with ${JSON.stringify(rules)}`).toBe(
          acl.allows(path, capability, given),
        );
    }
});

it('lists the entries that the rules grant, except those that are denied', () => {
  const { listGranted, canBelow } = parse({
    'kv/db': 'read',
    'kv/web/*': 'read',
    'kv/app-*': 'read',
    'kv/drop': 'update',
    'kv/team/+/key': 'read',
    'kv/team/hr/key': 'deny',
    'sys/*': 'read',
    'sys/mounts/*': 'deny',
  });
  expect(listGranted('kv/', 'read')).toEqual(['app-*', 'db', 'team/', 'web/']);
  expect(listGranted('kv/team/', 'read')).toEqual(['*']);
  expect(listGranted('kv/team/shop/', 'read')).toEqual(['key']);
  const folders = ['kv/team/hr/', 'kv/db/', 'sys/mounts/', 'sys/auth/', 'kv/web/a/b/'];
  expect(folders.filter((folder) => canBelow(folder, 'read'))).toEqual(['sys/auth/', 'kv/web/a/b/']);
});

it("does not let a rule of one namespace hide an ancestor's grant, unless it denies", () => {
  const layers = [
    { acl: compile({ 'shop/kv/*': 'read' }), namespacePath: '' },
    { acl: compile({ 'kv/a': 'update', 'kv/b': 'deny' }), namespacePath: 'shop/' },
  ];
  const { can } = parsePermissions(formatResultantAcl(combineNamespaceAcls(layers, 'shop/'), true), 'shop', true);
  expect([can('kv/a', 'read'), can('kv/a', 'update'), can('kv/b', 'read')]).toEqual([true, true, false]);
});
