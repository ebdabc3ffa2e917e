// An operator's work with unmodified plugins: the catalog, logins, the cluster file and doctor.
// Each test continues from the previous one.
import { execFile } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { installRealPlugin } from '@lockstep/test/support/real-plugins';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const folder = createTemporaryFolder('lockstep-plugin-tools-');
const directory = join(folder.path, 'plugins');
const userpass = installRealPlugin('openbao-plugin-auth-userpass', directory);
const ldap = installRealPlugin('vault-plugin-secrets-openldap', directory);
let node: TestNode;

beforeAll(async () => {
  if (userpass && ldap) node = await startTestNode({ settings: { plugin_directory: directory } });
});
afterAll(async () => {
  await node?.close();
  folder.remove();
});
beforeEach(({ skip }) => {
  if (node === undefined) skip('needs the plugins of .ci/install-tools');
});

const getEnvironment = () => ({ VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken, PASSWORD: 'hunter2' });

async function lockstep(line: string, file?: object): Promise<CliResult> {
  const path = join(folder.path, 'cluster.yaml');
  writeFileSync(path, JSON.stringify(file ?? {}));
  return await runCli(file ? `${line} -f ${path}` : line, createTerminal(folder.path, getEnvironment()));
}

async function succeed(line: string, file?: object): Promise<string> {
  const { code, out, err } = await lockstep(line, file);
  expect(code, `${line}: ${err}${out}`).toBe(0);
  return out;
}

async function runProgram(program: string, args: readonly string[]): Promise<string> {
  const env = { PATH: process.env['PATH'], HOME: folder.path, CHECKPOINT_DISABLE: '1', ...getEnvironment() };
  return (await promisify(execFile)(program, args, { env })).stdout;
}

test.each([
  ['lockstep', succeed],
  ['vault', (line: string) => runProgram('vault', line.split(' '))],
])('%s registers, mounts, upgrades, reloads and removes a plugin', async (_, run) => {
  for (const version of ['v1.0.0', 'v1.1.0'])
    await run(`plugin register -sha256=${userpass?.sha256} -command=${userpass?.command} -version=${version} auth own`);
  expect(await run('plugin list auth')).toMatch(/^own +(auth +)?v1\.1\.0$/m);
  expect(await run('plugin info -version=v1.0.0 -field=command auth own')).toContain(userpass?.command);
  await run('auth enable -plugin-version=v1.0.0 own');
  expect(await run('path-help auth/own/users/ann')).toContain('password');
  await run('auth tune -plugin-version=v1.1.0 own');
  await run('plugin reload -plugin=own');
  await run('plugin reload -plugin=own -scope=global');
  expect(await run('auth list -detailed')).toMatch(/^own\/ .* v1\.1\.0 +v1\.1\.0/m);
  await run('auth disable own');
  for (const version of ['v1.0.0', 'v1.1.0']) await run(`plugin deregister -version=${version} auth own`);
  expect(await run('plugin list auth')).not.toContain('own');
});

test('deregister lists the registered versions if none matches', async () => {
  const versions = ['1.0.0', '1.1.0'];
  for (const version of versions)
    await succeed(`plugin register -sha256=${ldap?.sha256} -command=${ldap?.command} -version=${version} secret own`);
  for (const line of ['plugin deregister secret own', 'plugin deregister -version=2.0.0 secret own'])
    expect(await lockstep(line)).toMatchObject({
      out: '',
      err: expect.stringMatching(/nothing was removed.*v1\.0\.0, v1\.1\.0/),
    });
  for (const version of versions)
    expect(await succeed(`plugin deregister -version=${version} secret own`)).toContain('Success');
});

test('lease renew prints each field once', async () => {
  const { file } = writeScriptedPlugin(join(directory, 'leases'), join(folder.path, 'leases'));
  await succeed(`plugin register -sha256=${file.sha256} secret leases`);
  await succeed('secrets enable leases');
  const { body } = await node.call('GET', 'leases/creds/web');
  const out = await succeed(`lease renew ${String(body['lease_id'])}`);
  expect(out.match(/^lease_\w+/gm)).toEqual(['lease_id', 'lease_duration', 'lease_renewable']);
  await succeed('secrets disable leases');
  await succeed('plugin deregister secret leases');
});

// The auth plugin has the name of a built-in method.
const cluster = {
  plugins: { 'auth/userpass/v1.0.0': userpass, 'secret/directory': { ...ldap, env: { NOTE: { env: 'PASSWORD' } } } },
  auth: { staff: { type: 'userpass', plugin_version: 'v1.0.0' } },
  mounts: { ldap: { type: 'directory', config: { plugin_waits_for_standby: false } } },
  objects: {
    'auth/staff/users/ann': { password: { env: 'PASSWORD' }, token_policies: ['web'], token_ttl: '1h' },
    'ldap/config': { url: 'ldap://127.0.0.1:1', binddn: 'cn=unmarked', bindpass: 'hunter2' },
    'ldap/role/web': { creation_ldif: 'dn: cn=unmarked\ncn: a\n', deletion_ldif: 'dn: cn=a\nchangetype: delete\n' },
  },
};
const secretText = /hunter2|unmarked/;

test('a cluster file registers, mounts and configures plugins, and prints none of their text', async () => {
  await succeed('config validate', cluster);
  const plan = await succeed('plan', cluster);
  expect(plan).toMatch(/binddn\n/);
  expect(plan).not.toContain('not checked for sys/plugins');
  expect(plan).toMatch(/token_policies.*web/);
  expect(plan + (await succeed('apply', cluster))).not.toMatch(secretText);
  await succeed('drift', cluster);
  await succeed('write ldap/config binddn=cn=unmarked-2');
  const drift = await lockstep('drift', cluster);
  expect(drift).toMatchObject({ code: 2, out: expect.stringContaining('binddn') });
  expect(drift.out + (await succeed('apply', cluster))).not.toMatch(secretText);
  await succeed('drift', cluster);
});

test('an export has the plugins and their objects without their text, and has no drift', async () => {
  const exported = await succeed('export');
  expect(exported).not.toMatch(secretText);
  expect(parse(exported)).toMatchObject({
    plugins: { 'auth/userpass/v1.0.0': userpass, 'secret/directory': ldap },
    auth: cluster.auth,
    mounts: cluster.mounts,
    objects: {
      'auth/staff/users/ann': { token_policies: ['web'] },
      'ldap/role/web': { ignore_changes: ['creation_ldif', 'deletion_ldif'] },
    },
  });
  await succeed('drift --prune', parse(exported));
});

test("--prune deletes a plugin's undeclared users, but its mounts only if the loss is accepted", async () => {
  await succeed('write auth/staff/users/eve password=a');
  await succeed('auth enable -path=empty userpass');
  const kept = await succeed('plan --prune', cluster);
  expect(kept).toContain('- auth/staff/users/eve\n');
  expect(kept).toContain('? sys/auth/empty\n');
  await succeed('apply --prune --yes --accept-loss=sys/auth/empty', cluster);
  await succeed('drift --prune', cluster);
});

test('a cluster file upgrades a mount', async () => {
  const plugins = { ...cluster.plugins, 'auth/userpass/1.1.0': userpass };
  const upgraded = { ...cluster, plugins, auth: { staff: { type: 'userpass', plugin_version: '1.1.0' } } };
  expect(await succeed('apply', upgraded)).toMatch(/plugin_version.*v1\.0\.0.*v1\.1\.0/);
  expect(await succeed('read -field=running_plugin_version sys/auth/staff')).toContain('v1.1.0');
  await succeed('drift', upgraded);
});

test('lockstep login and lockstep run log in through a plugin', async () => {
  const login = 'login -no-store -field=token_policies -method=staff -login-path=login/ann -from-env=password=PASSWORD';
  expect(await succeed(login)).toContain('"web"');
  await succeed('secrets enable kv');
  await succeed('write kv/app port=5432');
  await node.data('POST', 'sys/policies/acl/web', { policy: 'path "kv/app" { capabilities = ["read"] }' });
  const line = 'run -login generic,mount=staff,path=login/ann,env.password=PASSWORD -env PORT=kv/app#port -- env';
  const variables = await runProgram(process.execPath, [
    join(import.meta.dirname, '../../../../../scripts/bundle/cli.cjs'),
    ...line.split(' '),
  ]);
  expect(variables).toContain('PORT=5432');
  expect(variables).not.toContain('hunter2');
});

test('doctor names a node that lacks a binary, and a mount whose plugin does not run', async () => {
  expect((await lockstep('doctor')).out).toContain('every mounted plugin runs');
  const file = join(directory, ldap?.command ?? '');
  renameSync(file, `${file}.moved`);
  expect((await lockstep('doctor')).out).toContain(`${node.name} cannot run the secret plugin directory`);
  await node.stop();
  await node.start();
  await expect.poll(async () => (await lockstep('doctor')).out).toContain('the plugin directory at ldap/ does not run');
  // The other mounts can still be planned.
  await succeed('plan', { objects: { 'auth/staff/users/bob': { password: 'a' } } });
  renameSync(`${file}.moved`, file);
  await succeed('plugin reload -mounts=ldap/');
  await expect.poll(async () => (await lockstep('doctor')).out).toContain('every mounted plugin runs');
});
