import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-catalog-'));
const script = '#!/bin/sh\necho nonsense\n';
const sha256 = createHash('sha256').update(script).digest('hex');
const path = 'sys/plugins/catalog/database/odd';
let node: TestNode;

beforeAll(async () => {
  writeFileSync(join(folder, 'odd'), script, { mode: 0o755 });
  writeFileSync(join(folder, 'open'), script);
  symlinkSync(join(folder, 'odd'), join(folder, 'link'));
  node = await startTestNode({ change: (config) => ({ ...config, pluginDirectory: folder }) });
});
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

test.each([
  [{ command: 'odd' }, 'missing SHA-256 value'],
  [{ command: 'odd', sha256: 'abc' }, 'Could not decode SHA-256 value from Hex'],
  [{ sha256 }, 'missing command value'],
  [{ sha256, command: '../odd' }, 'command must be the name of a file in the plugin directory'],
  [{ sha256, command: '..' }, 'command must be the name of a file in the plugin directory'],
  [{ sha256, command: 'odd --quiet', args: ['--loud'] }, 'must not specify args in command and args field'],
  [{ sha256, command: 'odd', version: 'new' }, 'version "new" is not a valid semantic version'],
  [{ sha256, command: 'odd', env: ['nothing'] }, 'env must have settings such as NAME=value'],
  [{ sha256, command: 'odd', oci: true }, 'oci is not supported: plugins must be local files'],
  [{ sha256, command: 'missing' }, 'the plugin "odd" can\'t be read on this node: the file "missing" does not exist'],
  [{ sha256, command: 'link' }, 'the plugin "odd" is a symbolic link on this node'],
  [
    { sha256: '0'.repeat(64), command: 'odd' },
    `has the SHA-256 ${sha256} on this node, and ${'0'.repeat(64)} is pinned`,
  ],
])('rejects the registration %o', async (body, reason) => {
  const response = await node.call('POST', path, { body });
  expect(response).toMatchObject({ status: 400, body: { errors: [expect.stringContaining(reason)] } });
  expect((await node.call('GET', path)).status).toBe(404);
});

test('keeps the entries of each type apart', async () => {
  await node.data('POST', 'sys/plugins/catalog/secret/odd', { sha256, command: 'odd' });
  await node.data('DELETE', 'sys/plugins/catalog/auth/odd');
  const read = async (type: string): Promise<number> =>
    (await node.call('GET', `sys/plugins/catalog/${type}/odd`)).status;
  expect([await read('secret'), await read('auth'), await read('database')]).toEqual([200, 404, 404]);
  await node.data('DELETE', 'sys/plugins/catalog/secret/odd');
  expect(await read('secret')).toBe(404);
});

test('lists, starts, reloads and deregisters a registered plugin', async () => {
  const body = { sha256, command: 'odd --quiet', env: ['TOKEN=the-token'] };
  expect((await node.call('POST', path, { body })).status).toBe(204);
  expect((await node.call('POST', path, { body: { ...body, version: '1.2.3' } })).status).toBe(204);
  const entry = await node.call('GET', path);
  expect(entry.body['data']).toEqual({
    name: 'odd',
    command: 'odd',
    args: ['--quiet'],
    sha256,
    version: '',
    builtin: false,
    declarative: false,
    env_set: true,
    oci: false,
  });
  expect((await node.call('GET', `${path}?version=v1.2.3`)).body['data']).toMatchObject({ version: 'v1.2.3' });
  const listed = await node.call('LIST', 'sys/plugins/catalog/database');
  expect(listed.body['data']).toMatchObject({ keys: expect.arrayContaining(['odd', 'postgresql-database-plugin']) });
  expect((await node.call('GET', 'sys/plugins/catalog')).body['data']).toMatchObject({
    secret: expect.arrayContaining(['kv', 'pki']),
    auth: expect.arrayContaining(['approle']),
  });

  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  const configured = await node.call('POST', 'database/config/x', { body: { plugin_name: 'odd' } });
  expect(JSON.stringify(configured)).toMatch(/error verifying connection: the plugin .*odd.* does not implement/);
  expect((await node.call('POST', 'sys/plugins/reload/backend', { body: { plugin: 'odd' } })).status).toBe(204);
  const missing = await node.call('POST', 'sys/plugins/reload/backend', { body: { plugin: 'other' } });
  expect(missing.body).toEqual({ errors: ['plugin not found in the catalog: "other"'] });

  expect((await node.call('DELETE', path)).status).toBe(204);
  expect((await node.call('GET', path)).body['data']).toMatchObject({ version: 'v1.2.3' });
  expect((await node.call('DELETE', `${path}?version=v1.2.3`)).status).toBe(204);
  expect((await node.call('GET', path)).status).toBe(404);
  const gone = await node.call('POST', 'database/config/x', { body: { plugin_name: 'odd' } });
  expect(JSON.stringify(gone)).toContain('plugin not found in the catalog: odd');
  expect(node.logged + node.audited).not.toContain('the-token');
});
