import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { readConfig } from '@lockstep/server/node/config/read-config';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';

const cluster = await TestCluster.create();
const file = cluster.first.configFile;
afterAll(() => cluster.close());

function read(plugins: unknown): NodeConfig['databasePlugins'] {
  const changed = `${file}.changed.json`;
  writeFileSync(changed, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), database_plugins: plugins }));
  return readConfig(changed).databasePlugins;
}

const ledger = { name: 'ledger', path: '/etc/lockstep/ledger.ts', sha256: 'a'.repeat(64) };

test.each([
  ['a value that is not a list', {}, /database_plugins must be a list/],
  ['a missing hash', [{ ...ledger, sha256: undefined }], /database_plugins\[0\]\.sha256 must be a non-empty string/],
  ['a malformed hash', [{ ...ledger, sha256: 'abc' }], /database_plugins\[0\]\.sha256 must be 64 hexadecimal digits/],
  [
    'a name that contains a slash',
    [{ ...ledger, name: 'a/b' }],
    /database_plugins\[0\]\.name must be at most 128 letters/,
  ],
  ['a duplicate name', [ledger, ledger], /database_plugins must have different names/],
])('rejects %s', (_name, plugins, reason) => {
  expect(() => read(plugins)).toThrow(reason);
});

test('parses plugins and defaults to none', () => {
  expect(read([ledger])).toEqual([ledger]);
  expect(read(undefined)).toEqual([]);
});
