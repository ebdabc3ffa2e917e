import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { listClusterFiles } from './file-options.ts';
import { getFullPath } from './plan.ts';
import { readClusterFile } from './read-file.ts';

const root = mkdtempSync(join(tmpdir(), 'lockstep-files-'));
afterAll(() => rmSync(root, { recursive: true }));

function createFiles(files: { readonly [name: string]: string }): string {
  const folder = mkdtempSync(join(root, 'case-'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

test('lists the cluster files of a directory once, and those of subdirectories on request', () => {
  const names = ['b.yml', 'a.yaml', 'c.json', 'cluster.schema.json', 'ca.pem', '.git/d.yaml', 'team/e.yaml'];
  const folder = createFiles(Object.fromEntries(names.map((name) => [name, ''])));
  const list = (recursive: boolean): readonly string[] =>
    listClusterFiles({ file: [folder, join(folder, 'a.yaml')], recursive }).map((file) =>
      file.slice(folder.length + 1),
    );
  expect(list(false)).toEqual(['a.yaml', 'b.yml', 'c.json']);
  expect(list(true)).toEqual(['a.yaml', 'b.yml', 'c.json', 'team/e.yaml']);
});

test('rejects an empty directory and a missing path', () => {
  expect(() => listClusterFiles({ file: [createFiles({})] })).toThrow('has no .yaml');
  expect(() => listClusterFiles({ file: [join(root, 'missing')] })).toThrow('cannot read');
});

test("resolves the references in an object's list, and hides the list", () => {
  const read = (items: string) => {
    const text = `objects: { auth/jwt/config: { jwt_validation_pubkeys: [${items}] } }`;
    return readClusterFile([join(createFiles({ 'a.yaml': text, 'jwt.pem': 'one\n' }), 'a.yaml')], { KEY: 'two' });
  };
  expect(read('{ file: jwt.pem }, { env: KEY }, three')).toMatchObject([
    { data: { jwt_validation_pubkeys: ['one', 'two', 'three'] }, hidden: new Set(['jwt_validation_pubkeys']) },
  ]);
  expect(() => read('{ file: missing.pem }')).toThrow('missing.pem');
  expect(() => read('{ generate: 32 }')).toThrow('an item of jwt_validation_pubkeys must be');
});

test('orders resources across files, and resolves each reference next to its own file', () => {
  const folder = createFiles({
    'a/team.yaml': 'secrets: { apps/a: { b: { file: value } } }\nnamespaces: { shop: { policies: { p: text } } }',
    'a/value': 'of the team',
    'b.yaml': 'mounts: { apps: { type: kv } }\nnamespaces: { shop: { quotas: {}, mounts: { apps: { type: kv } } } }',
  });
  const resources = readClusterFile(listClusterFiles({ file: [folder], recursive: true }), {});
  expect(resources.map(getFullPath)).toEqual([
    'sys/mounts/apps',
    'apps/a',
    'sys/namespaces/shop',
    'sys/quotas/namespace/shop',
    'shop/sys/mounts/apps',
    'shop/sys/policies/acl/p',
  ]);
  expect(resources[1]?.data).toEqual({ b: 'of the team' });
});

test.each([
  ['mounts: { a: { type: kv } }', 'mounts: { /a/: { type: kv } }'],
  ['policies: { web: a }', 'policies: { Web: a }'],
  ['policies: { web: a }', 'objects: { sys/policy/web: { policy: a } }'],
  ['identity: { groups/a: {} }', 'identity: { groups/A: {} }'],
  ['secrets: { apps/a: { b: c } }', 'secrets: { apps/a: { d: e } }'],
  ['namespaces: { a: { objects: { b/c: {} } } }', 'namespaces: { a: { objects: { b/c: {} } } }'],
  ['namespaces: { a: { prune: true } }', 'namespaces: { a: { prune: false } }'],
  ['cluster: {}', 'cluster: {}'],
])('names both places if %j and %j are merged', (first, second) => {
  const folder = createFiles({ 'a.yaml': first, 'b.yaml': `\n${second}` });
  expect(() => readClusterFile(listClusterFiles({ file: [folder] }), {})).toThrow(
    /b\.yaml:2: \S+ is already declared at \S+a\.yaml:1$/,
  );
});
