// Moves plugin and AWS mounts with their leases from a real Vault and a real OpenBao.
import { type ChildProcess, spawnSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateRoleCommand, IAMClient } from '@aws-sdk/client-iam';
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { startLdapServer, type TestLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type AwsAccounts, homeAccount, startAwsAccounts } from '../../../support/aws-accounts.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { installRealPlugin, type RealPluginCommand } from '../../../support/real-plugins.ts';
import { type ReferenceServer, startReferenceServer } from '../../../support/reference-server.ts';
import { waitUntil } from '../../../support/wait.ts';
import { runImportProcess } from './run-import.fixture.ts';

type Fields = { readonly [name: string]: unknown };

const ldapPlugins = ['vault-plugin-secrets-openldap', 'openbao-plugin-secrets-ldap'] as const;
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'lockstep-take-over-')));
const people = 'ou=people,dc=example,dc=com';
const prompt = 'Stop all nodes of the source Vault now';
let ldap: TestLdapServer;
let aws: AwsAccounts;

beforeAll(async () => {
  ldap = (await startLdapServer())!;
  aws = await startAwsAccounts(findMotoServerCommand()!);
});
afterAll(async () => {
  await Promise.all([ldap.stop(), aws.close()]);
  rmSync(folder, { recursive: true });
});

/** @param abandoned - The source's mounts that a take-over may leave behind. */
async function startServers(program: string, abandoned: readonly string[] = []) {
  const [source, node] = await Promise.all([
    startReferenceServer({ program, config: { plugin_directory: folder } }),
    startTestNode({ change: (config) => ({ ...config, pluginDirectory: folder }) }),
  ]);
  onTestFinished(async () => {
    await Promise.all([source.close(), node.close()]);
  });
  const runImport = (args: string) => runImportProcess(source, node, args);
  /** Runs the take-over, and calls `stopSource` when the command asks for that. */
  const takeOver = async (stopSource: (command: ChildProcess) => Promise<unknown>) => {
    let stopped: Promise<unknown> | undefined;
    const args = ['vault --raw --take-over', ...abandoned.map((path) => `--accept-loss ${path}`)].join(' ');
    const result = await runImportProcess(source, node, args, (line, command) => {
      if (line.includes(prompt)) stopped = stopSource(command);
    });
    await stopped;
    expect(stopped, result.text).toBeDefined();
    return result;
  };
  return { source, node, runImport, takeOver };
}

function describePlugin(command: RealPluginCommand): Fields {
  const registration = installRealPlugin(command, folder);
  if (registration === undefined) throw new Error(`install ${command} with .ci/install-tools`);
  return registration;
}

async function fillLdapMount({ call }: ReferenceServer, namespace: string, type: string): Promise<void> {
  await call('POST', `${namespace}sys/mounts/ldap`, { type });
  await call('POST', `${namespace}ldap/config`, { ...ldap.admin, url: ldap.url, userdn: people });
  const dn = `dn: cn={{.Username}},${people}`;
  for (const [role, default_ttl] of Object.entries({ long: '3h', short: '10m' }))
    await call('POST', `${namespace}ldap/role/${role}`, {
      creation_ldif: `${dn}\nobjectClass: person\ncn: {{.Username}}\nsn: app\nuserPassword: {{.Password}}\n`,
      deletion_ldif: `${dn}\nchangetype: delete\n`,
      default_ttl,
      max_ttl: '9h',
    });
}

/** @param response - A response with an LDAP account. */
function canBind(response: Fields): boolean {
  const { dn, distinguished_names: names, password } = Object(response['data']);
  return spawnSync('ldapwhoami', ['-x', '-H', ldap.url, '-D', dn ?? names[0], '-w', password]).status === 0;
}

/** @param response - A response with an AWS key. */
async function canSign(response: Fields): Promise<boolean> {
  const { access_key: accessKeyId, secret_key: secretAccessKey } = Object(response['data']);
  const settings = { endpoint: aws.endpoint, region: 'us-east-1', maxAttempts: 1 };
  const sts = new STSClient({ ...settings, credentials: { accessKeyId, secretAccessKey } });
  return await sts.send(new GetCallerIdentityCommand()).then(Boolean, (error) => {
    expect(error.$metadata.httpStatusCode).toBe(403);
    return false;
  });
}

test.for(ldapPlugins)("Vault's LDAP engine moves to %s, which revokes Vault's leases", async (ldapPlugin) => {
  const { source, node, runImport, takeOver } = await startServers('vault', ['secret/', 'nomad/', 'auth/okta/']);
  await fillLdapMount(source, '', 'ldap');
  await source.call('POST', 'ldap/static-role/bob', {
    username: 'bob',
    dn: `uid=bob,${people}`,
    rotation_period: '24h',
  });
  const kept = await source.call('GET', 'ldap/creds/long');
  const revokedThere = await source.call('GET', 'ldap/creds/long');
  const expiring = await source.call('GET', 'ldap/creds/short');
  for (const path of ['mounts/nomad', 'auth/okta'])
    await source.call('POST', `sys/${path}`, { type: path.split('/')[1] });
  expect((await runImport('vault --raw --dry-run')).json['mounts']).toMatchObject([
    { path: 'auth/okta/', support: 'blocked', next: expect.stringMatching(/forwarded.*--disable-source-mount/) },
    { path: 'ldap/', support: 'plugin', is_ready: false, plugin: { name: 'ldap', is_registered: false } },
    { path: 'nomad/', support: 'plugin', plugin: { origin: expect.stringContaining('openbao-plugins') } },
    { path: 'secret/', support: 'built-in', is_ready: true },
  ]);

  await node.data('POST', 'sys/plugins/catalog/secret/ldap', describePlugin(ldapPlugin));
  await node.data('POST', 'sys/forwarding', { address: source.address, token: source.rootToken });
  expect((await runImport('vault --mount ldap')).text).toBe('cannot-move ldap/: import it with --raw');
  expect(await runImport('vault --raw --forward --mount ldap')).toMatchObject({ code: 0 });
  expect((await runImport('vault --raw')).json['moved']).toMatchObject({ 'ldap/leases': { moved: 3 } });
  expect((await runImport('vault --raw --mount ldap')).json['moved']).toMatchObject({
    'ldap/leases': { moved: 0, same: 3 },
    'ldap/storage': { moved: 0 },
  });
  expect((await runImport('vault --raw --mount ldap --switch')).text).toContain('--take-over');
  expect((await runImport('status')).text).toMatch(/in-use ldap\/: the mount awaits its take-over(?![^]*ldap\/creds)/);

  expect(await takeOver(async (command) => command.kill('SIGKILL'))).toMatchObject({ code: null });
  // This also ends the killed command's hold. By the cluster's clock one lease has expired, but the source owns it.
  node.advance(11 * 60_000);
  const late = (await node.call('GET', 'ldap/creds/long')).body;
  await node.data('POST', 'sys/leases/revoke', { lease_id: revokedThere['lease_id'], sync: true });
  await node.data('POST', 'ldap/rotate-role/bob');
  expect(await node.data('GET', 'sys/plugins/status')).toMatchObject({ mounts: [{ state: 'stopped' }] });
  expect([expiring, late, revokedThere].map(canBind)).toEqual([true, true, false]);

  let held: ReturnType<TestNode['call']> | undefined;
  const result = await takeOver(async () => {
    held = node.call('GET', 'ldap/creds/long');
    // A client that bypasses the cluster.
    await source.call('POST', 'ldap/rotate-role/bob');
    await source.call('POST', 'ldap/role/last', {
      creation_ldif: 'dn: cn=a\ncn: a\n',
      deletion_ldif: 'dn: cn=a\nchangetype: delete\n',
    });
    await waitUntil(async () =>
      (await node.call('GET', 'sys/import/staged/ldap?after=storage/')).text.includes('role/last'),
    );
    await source.call('POST', 'sys/seal');
  });
  expect(result).toMatchObject({ code: 0 });
  const issuedHere = (await held!).body;
  expect([kept, late, issuedHere, (await node.call('GET', 'ldap/static-cred/bob')).body].map(canBind)).not.toContain(
    false,
  );
  await waitUntil(() => !canBind(expiring));
  await waitUntil(async () => (await node.data('GET', 'sys/leases/count'))['lease_count'] === 3);
  const renewed = await node.call('POST', 'sys/leases/renew', {
    body: { lease_id: kept['lease_id'], increment: '5h' },
  });
  expect(renewed.body).toMatchObject({ lease_duration: 5 * 3600 });
  for (const lease of [kept, late, issuedHere]) {
    await node.data('POST', 'sys/leases/revoke', { lease_id: lease['lease_id'], sync: true });
    expect(canBind(lease)).toBe(false);
  }
  expect(await node.data('GET', 'sys/import/mounts/ldap')).toEqual({ state: 'switched' });
  for (const secret of [ldap.admin.bindpass, Object(kept['data']).password])
    expect(node.audited + node.logged).not.toContain(secret);
});

test("Vault's AWS engine moves with its static key, and the cluster deletes an IAM user that Vault created", async () => {
  const { source, node, runImport, takeOver } = await startServers('vault');
  const { access_key, secret_key } = aws.clientConfig;
  const endpoints = { iam_endpoint: aws.endpoint, sts_endpoint: aws.endpoint };
  const policy_document = '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:*","Resource":"*"}]}';
  const credentials = { accessKeyId: access_key!, secretAccessKey: secret_key! };
  const trust = { Effect: 'Allow', Action: 'sts:AssumeRole', Principal: { AWS: '*' } };
  await new IAMClient({ endpoint: aws.endpoint, region: 'us-east-1', credentials }).send(
    new CreateRoleCommand({
      RoleName: 'web-app',
      AssumeRolePolicyDocument: JSON.stringify({ Version: '2012-10-17', Statement: [trust] }),
    }),
  );
  await source.call('POST', 'sys/mounts/aws', { type: 'aws' });
  await source.call('POST', 'aws/config/root', { access_key, secret_key, region: 'us-east-1', ...endpoints });
  await source.call('POST', 'aws/config/lease', { lease: '3h', lease_max: '9h' });
  await source.call('POST', 'aws/roles/app', { credential_type: 'iam_user', policy_document, iam_tags: { a: 'b' } });
  await source.call('POST', 'aws/roles/web', {
    credential_type: 'assumed_role',
    role_arns: [`${homeAccount}:role/web-app`],
  });
  await source.call('POST', 'aws/static-roles/ann', { username: 'ann', rotation_period: '1h' });
  const user = await source.call('GET', 'aws/creds/app');
  const session = await source.call('GET', 'aws/creds/web');
  const staticKey = await source.call('GET', 'aws/static-creds/ann');
  expect((await runImport('vault --mount aws --dry-run')).text).toMatch(
    /config\/root.*--raw[^]*static-roles\/ann.*--raw/,
  );

  expect(await runImport('vault --raw')).toMatchObject({ code: 0, text: expect.not.stringContaining('aws/') });
  await node.data('DELETE', 'sys/mounts/aws');
  expect(await runImport('vault --raw --take-over')).toMatchObject({
    code: 2,
    text: expect.stringMatching(/cannot-move aws\/.*would never be revoked/),
  });
  expect(await runImport('vault --raw')).toMatchObject({ code: 0, text: expect.not.stringContaining('aws/') });
  expect((await node.call('POST', 'aws/config/rotate-root')).text).toContain('finish the import first');
  expect(await runImport('vault --raw --switch --all')).toMatchObject({
    code: 0,
    text: expect.stringContaining('skipped aws/'),
  });
  expect(await takeOver(() => source.close())).toMatchObject({
    code: 2,
    text: expect.stringContaining('sys/import/take-over'),
  });
  await node.data('POST', 'sys/import/take-over', {});

  expect(await node.data('GET', 'aws/static-creds/ann')).toMatchObject({
    access_key: Object(staticKey['data']).access_key,
    secret_key: Object(staticKey['data']).secret_key,
  });
  expect(await node.data('POST', 'sys/leases/lookup', { lease_id: session['lease_id'] })).toMatchObject({
    renewable: false,
  });
  await node.data('POST', 'sys/leases/renew', { lease_id: user['lease_id'] });
  expect([await canSign(user), await canSign((await node.call('GET', 'aws/creds/app')).body)]).toEqual([true, true]);
  await node.data('POST', 'sys/leases/revoke', { lease_id: user['lease_id'], sync: true });
  expect(await canSign(user)).toBe(false);
  node.advance(3_600_000);
  await waitUntil(
    async () => (await node.data('GET', 'aws/static-creds/ann'))['access_key'] !== Object(staticKey['data']).access_key,
  );
});

test('the external plugins of OpenBao move, also those of a namespace', async () => {
  const { source, node, runImport, takeOver } = await startServers('bao', ['secret/']);
  for (const [path, command] of Object.entries({
    'secret/directory': 'openbao-plugin-secrets-ldap',
    'auth/people': 'openbao-plugin-auth-userpass',
  } as const)) {
    const registration = describePlugin(command);
    await source.call('POST', `sys/plugins/catalog/${path}`, registration);
    await node.data('POST', `sys/plugins/catalog/${path}`, registration);
  }
  await node.data('POST', 'sys/config/namespace-access', { plugins: ['directory'] });
  await source.call('POST', 'sys/namespaces/shop', {});
  await fillLdapMount(source, 'shop/', 'directory');
  await source.call('POST', 'sys/auth/people', { type: 'people' });
  await source.call('POST', 'auth/people/users/ann', { password: 'correct-horse', token_policies: 'web' });
  const lease = await source.call('GET', 'shop/ldap/creds/long');
  expect((await runImport('vault --raw --dry-run')).json['mounts']).toContainEqual(
    expect.objectContaining({ path: 'shop/ldap/', support: 'plugin', is_ready: true }),
  );
  expect(await runImport('vault --raw')).toMatchObject({ code: 0 });

  const logIn = () => node.call('POST', 'auth/people/login/ann', { body: { password: 'correct-horse' } });
  expect((await logIn()).status).not.toBe(200);
  expect(await runImport('vault --raw --switch --mount auth/people')).toMatchObject({ code: 1 });
  expect(await runImport('vault --raw --switch --mount auth/people --accept-loss auth/people/')).toMatchObject({
    code: 0,
  });
  expect((await logIn()).body).toMatchObject({ auth: { policies: ['default', 'web'] } });

  expect(await takeOver(() => source.call('POST', 'sys/seal', {}))).toMatchObject({ code: 0 });
  const { id } = await node.data('GET', 'sys/namespaces/shop');
  const lease_id = String(lease['lease_id']).replace(/\w+$/, String(id));
  expect(canBind(lease)).toBe(true);
  await node.data('POST', 'shop/sys/leases/revoke', { lease_id, sync: true });
  expect(canBind(lease)).toBe(false);
});

test('a take-over does not ask to stop a source that still serves other mounts', async () => {
  const { source, node, runImport } = await startServers('vault');
  for (const type of ['aws', 'consul']) await source.call('POST', `sys/mounts/${type}`, { type });
  await node.data('POST', 'sys/forwarding', { address: source.address, token: source.rootToken });
  await runImport('vault --forward');
  await runImport('vault --raw');
  await source.call('POST', 'sys/mounts/late', { type: 'kv' });
  const attempt = (flags: string) =>
    runImportProcess(source, node, `vault --raw --take-over${flags}`, (line, command) => {
      if (line.includes(prompt)) command.kill('SIGKILL');
    });
  const refused = await attempt('');
  expect(refused).toMatchObject({ code: 2, text: expect.not.stringContaining(prompt) });
  expect(refused.text).toMatch(
    /consul\/: it is not imported[^]*late\/: it is not imported[^]*secret\/: it is not switched/,
  );

  const { findings } = (await runImport('status')).json;
  expect(findings).toContainEqual(
    expect.objectContaining({ path: 'consul/', next: expect.stringContaining('--dry-run') }),
  );
  const { text } = await runImport('vault --raw --switch --mount consul');
  expect(text.match(/^(cannot-move|failed) .*/gm)).toEqual([expect.stringContaining('lockstep plugin register')]);

  await runImport('vault --raw --switch --mount secret');
  expect((await attempt(' --accept-loss consul/ late/')).text).toContain(prompt);
});

test('a take-over ends if it cannot read a source that still runs', async () => {
  const { source, node, runImport } = await startServers('vault');
  await source.call('POST', 'sys/mounts/aws', { type: 'aws' });
  await runImport('vault --raw');
  const lines: string[] = [];
  let revoked: Promise<unknown> | undefined;
  const { code } = await runImportProcess(source, node, 'vault --raw --take-over --accept-loss secret/', (line) => {
    lines.push(line);
    if (line.includes(prompt)) revoked = source.call('POST', 'auth/token/revoke-self', {});
  });
  await revoked;
  expect(code).toBe(2);
  expect(lines).toContainEqual(expect.stringContaining('the copy of aws/ is out of date'));
  expect(await node.data('GET', 'sys/mounts')).toMatchObject({ 'aws/': { options: { awaits_take_over: 'true' } } });
});

test.for([
  ['vault', 'ldap', ''],
  ['bao', 'directory', 'shop/'],
] as const)('one mount moves with its leases while %s keeps serving the others', async ([program, type, namespace]) => {
  const { source, node, runImport } = await startServers(program);
  const catalogPath = `sys/plugins/catalog/secret/${type}`;
  const registration = describePlugin(ldapPlugins[1]);
  await node.data('POST', catalogPath, registration);
  if (namespace !== '') {
    await source.call('POST', catalogPath, registration);
    await source.call('POST', 'sys/namespaces/shop', {});
    await node.data('POST', 'sys/config/namespace-access', { plugins: [type] });
  } else await source.call('POST', 'sys/auth/okta', { type: 'okta' });
  await fillLdapMount(source, namespace, type);
  const leases = [await source.call('GET', `${namespace}ldap/creds/long`)];
  await node.data('POST', 'sys/forwarding', { address: source.address, token: source.rootToken });
  await runImport('vault --raw --forward');
  await runImport('vault --raw');
  const args = `vault --raw --take-over --mount ldap${namespace && ` --from-namespace ${namespace}`}`;
  expect(await runImport(args)).toMatchObject({ code: 1, text: expect.stringContaining('--disable-source-mount') });

  // The state after an attempt that was interrupted when it had detached a lease.
  const readData = async (path: string) => Object((await source.call('GET', path))['data']);
  const raw = `sys/raw/${namespace && `namespaces/${(await readData('sys/namespaces/shop')).uuid}/`}`;
  const progress = `${raw}lockstep-take-over/${(await readData(`${namespace}sys/mounts`))['ldap/'].uuid}`;
  const id = String(leases[0]?.['lease_id']);
  await source.call('POST', `${progress}/${id.replace('ldap', 'leases')}`, await readData(`${raw}sys/expire/id/${id}`));
  await source.call('DELETE', `${raw}sys/expire/id/${id}`);
  leases.push(await source.call('GET', `${namespace}ldap/creds/long`));
  // A mount that is partly deleted must not replace its copy.
  await source.call('POST', `${progress}/disabling`, { value: 'true' });
  expect((await runImport(`${args} --disable-source-mount`)).text).toContain('has begun to disable the mount');
  await source.call('DELETE', `${progress}/disabling`);

  if (namespace !== '') {
    await node.data('POST', 'sys/quotas/namespace/shop', { max_leases: 1 });
    expect((await runImport(`${args} --disable-source-mount`)).text).toContain('max_leases');
    expect(Object.keys(await readData(`${namespace}sys/mounts`))).toContain('ldap/');
    await node.data('POST', 'sys/quotas/namespace/shop', { max_leases: 10 });
  }

  const result = await runImport(`${args} --disable-source-mount`);
  expect(result.code, result.text).toBe(0);
  expect(Object.keys(await readData(`${namespace}sys/mounts`))).not.toContain('ldap/');
  expect((await readData(`${progress}/?list=true`)).keys).toEqual(['disabling']);
  await source.call('POST', 'secret/data/late', { data: { a: 'b' } });
  expect(await node.data('GET', 'secret/data/late')).toMatchObject({ data: { a: 'b' } });
  leases.push((await node.call('GET', `${namespace}ldap/creds/long`)).body);
  expect(leases.map(canBind)).toEqual([true, true, true]);
  await node.data('POST', `${namespace}sys/leases/revoke-prefix/ldap`, { sync: true });
  expect(leases.map(canBind)).toEqual([false, false, false]);
});
