import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { installRealPlugin } from '../../../support/real-plugins.ts';
import { createToken, PluginDirectory } from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({ settings: directory.settings });
});
afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

async function run(line: string): Promise<void> {
  const [program, ...args] = line.split(' ');
  const env = { ...process.env, VAULT_ADDR: node.http, VAULT_CACERT: node.caFile, VAULT_TOKEN: node.rootToken };
  if (program === 'vault') await promisify(execFile)(program, args, { env });
  else await promisify(execFile)(process.execPath, [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...args], { env });
}

describe('a registration without a type', () => {
  it.for([
    ['vault-plugin-secrets-openldap', 'secret', 'vault write sys/plugins/catalog/NAME sha256=HASH command=NAME'],
    ['openbao-plugin-auth-userpass', 'auth', 'vault plugin register -sha256=HASH NAME'],
    ['mongodb-database-plugin', 'database', 'lockstep plugin register -sha256=HASH NAME'],
  ] as const)('detects that %s is of the type %s', async ([name, type, line], context) => {
    const entry = installRealPlugin(name, directory.path) ?? context.skip(`${name} is not installed`);
    await run(line.replaceAll('NAME', name).replace('HASH', entry.sha256));
    expect(await node.data('GET', `sys/plugins/catalog/${type}/${name}`)).toMatchObject(entry);
  });

  it('starts nothing without sudo, in a namespace, against a deny of one type, or with a wrong hash', async () => {
    const plugin = await directory.register(node, 'guarded');
    const path = 'sys/plugins/catalog/other';
    const body = { command: 'guarded', sha256: plugin.file.sha256 };
    for (const policy of [
      'path "sys/plugins/*" { capabilities = ["update"] }',
      'path "sys/plugins/*" { capabilities = ["update", "sudo"] }\npath "sys/plugins/catalog/secret/*" { capabilities = ["deny"] }',
    ])
      expect((await node.call('PUT', path, { body, token: await createToken(node, policy) })).status).toBe(403);
    await expect(node.data('PUT', path, { ...body, sha256: '0'.repeat(64) })).rejects.toThrow('has the SHA-256');
    await expect(node.data('PUT', 'sys/plugins/catalog/secret', body)).rejects.toThrow('missing plugin name');
    await node.data('POST', 'sys/namespaces/tenant', {});
    await expect(node.data('PUT', `tenant/${path}`, body)).rejects.toThrow('namespace');
    expect(plugin.listEvents()).toEqual([]);
    plugin.failAt('setup');
    await expect(node.data('PUT', path, body)).rejects.toThrow(/400.*cannot detect the type/);
  });
});

// The tests run in order.
describe('a pin', () => {
  const pin = 'sys/plugins/pins/secret/app';
  const readVersion = async (path: string): Promise<unknown> =>
    (await node.data('GET', path))['running_plugin_version'];
  const readVersions = () => Promise.all(['sys/mounts/app', 'team/sys/mounts/app'].map(readVersion));

  it('upgrades the mounts of every namespace at a reload', async () => {
    await directory.mount(node, 'app', { version: 'v1.0.0' });
    await node.data('POST', 'sys/namespaces/team', {});
    await node.data('POST', 'sys/config/namespace-access/team', { plugins: ['app'] });
    await node.data('POST', 'team/sys/mounts/app', { type: 'app' });
    await expect(node.data('POST', pin, { version: 'v1.1.0' })).rejects.toThrow('must be a registered version');
    await directory.register(node, 'app', { version: 'v1.1.0' });
    await expect(node.data('POST', `team/${pin}`, { version: 'v1.1.0' })).rejects.toThrow('namespace');
    await run(`vault write ${pin} version=1.1.0`);
    const entry = { name: 'app', type: 'secret', version: 'v1.1.0' };
    expect([await node.data('GET', pin), await node.data('GET', 'sys/plugins/pins')]).toEqual([
      entry,
      { pinned_versions: [entry] },
    ]);
    expect(await readVersions()).toEqual(['v1.0.0', 'v1.0.0']);
    await run('vault plugin reload -type=secret -plugin=app -scope=global');
    expect(await readVersions()).toEqual(['v1.1.0', 'v1.1.0']);
  });

  it('binds new mounts, tuning and the catalog', async () => {
    rmSync((await directory.register(node, 'app', { version: 'v2.0.0' })).file.path);
    await node.data('POST', 'sys/mounts/new', { type: 'app' });
    expect(await readVersion('sys/mounts/new')).toBe('v1.1.0');
    await expect(node.data('POST', 'team/sys/mounts/app/tune', { plugin_version: 'v1.0.0' })).rejects.toThrow(
      'is pinned',
    );
    await expect(node.data('DELETE', 'sys/plugins/catalog/secret/app?version=v1.1.0')).rejects.toThrow(
      'pinned version',
    );
  });

  it('moves no mount to a version that cannot start, and only the reloaded one to another', async () => {
    await node.data('POST', pin, { version: 'v2.0.0' });
    await expect(node.data('POST', 'sys/plugins/reload/backend', { plugin: 'app' })).rejects.toThrow("can't be read");
    await node.data('POST', pin, { version: 'v1.0.0' });
    await node.data('POST', 'sys/plugins/reload/backend', { mounts: 'app' });
    await node.data('DELETE', pin);
    expect((await node.call('GET', pin)).status).toBe(404);
    expect(await readVersions()).toEqual(['v1.0.0', 'v1.1.0']);
  });
});
