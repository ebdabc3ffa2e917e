import { writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, expect, test } from 'vitest';
import { formatValue } from '../../program/output.ts';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const folder = await mkdtemp(join(tmpdir(), 'lockstep-write-only-'));
const pluginDirectory = join(await realpath(folder), 'plugins');
await mkdir(pluginDirectory);
const cluster = await openClusterFileHarness({ settings: { plugin_directory: pluginDirectory } });
afterAll(async () => {
  await cluster.close();
  await rm(folder, { recursive: true });
});
await cluster.write('sys/auth/userpass', { type: 'userpass' });

const unchanged = { code: 0, out: 'Nothing differs.\n', err: '' };
const declareUser = (name: string, fields: JsonObject) => ({ objects: { [`auth/userpass/users/${name}`]: fields } });

async function canLogIn(name: string, password: string): Promise<boolean> {
  return (await cluster.node.call('POST', `auth/userpass/login/${name}`, { body: { password } })).status === 200;
}

async function createToken(name: string, policy: string): Promise<string> {
  await cluster.write(`sys/policies/acl/${name}`, { policy });
  return formatValue((await cluster.write('auth/token/create', { policies: [name] }))['client_token']);
}

test('writes a password when its declaration changes, and undoes no rotation', async () => {
  const file = join(folder, 'password');
  const declared = declareUser('Mia', { password: { file } });
  writeFileSync(file, 'first-password');
  await cluster.lockstep('apply', declared);
  await cluster.write('auth/userpass/users/mia/password', { password: 'rotated-password' });
  expect(await cluster.lockstep('apply', declared)).toEqual(unchanged);
  expect((await cluster.lockstep('apply', declareUser('mia', { password: { file }, token_ttl: '1h' }))).code).toBe(0);
  expect(await canLogIn('mia', 'rotated-password')).toBe(true);

  writeFileSync(file, 'second-password');
  expect((await cluster.lockstep('drift', declared)).code).toBe(2);
  const applied = await cluster.lockstep('apply --yes', declared);
  expect(applied).toMatchObject({ code: 0, out: expect.stringContaining('\n    password\n') });
  expect(applied.out + applied.err).not.toContain('second-password');
  expect(await canLogIn('mia', 'second-password')).toBe(true);
  expect(await cluster.lockstep('drift', declared)).toEqual(unchanged);
});

const zone = { server: '127.0.0.1:53', tsig_name: 'key' };
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop',
  username: 'lockstep',
  verify_connection: false,
};
const mounts = {
  auth: { ldap: { type: 'ldap' }, kubernetes: { type: 'kubernetes' } },
  mounts: { public: { type: 'public-ca' }, database: { type: 'database' } },
};
const declare = (path: string, fields: JsonObject) => ({ ...mounts, objects: { [path]: fields } });

async function listPlannedFields(file: object): Promise<readonly string[]> {
  const steps: { fields: { field: string }[] }[] = JSON.parse((await cluster.lockstep('plan --format=json', file)).out);
  return steps.flatMap(({ fields }) => fields.map(({ field }) => field));
}

test.each([
  ['auth/ldap/config', 'bindpass', { url: 'ldaps://127.0.0.1:1', binddn: 'cn=a' }, { binddn: 'cn=b' }],
  ['public/zones/example.com', 'tsig_secret', zone, { server: '127.0.0.1:54' }],
  ['database/config/shop', 'password', connection, { username: 'other' }],
])('%s: writes a changed %s, also for another account or server', async (path, field, fields, moved) => {
  expect(await cluster.lockstep('apply', declare(path, { ...fields, [field]: 'b25l' }))).toMatchObject({ code: 0 });
  expect(await cluster.lockstep('plan', declare(path, { ...fields, [field]: 'b25l' }))).toEqual(unchanged);

  const changed = { ...fields, [field]: 'dHdv' };
  expect(await listPlannedFields(declare(path, changed))).toEqual([field]);
  const applied = await cluster.lockstep('apply', declare(path, changed));
  expect(applied).toMatchObject({ code: 0, out: expect.not.stringContaining('dHdv') });
  expect(await cluster.lockstep('plan', declare(path, changed))).toEqual(unchanged);

  expect(await listPlannedFields(declare(path, { ...changed, ...moved }))).toEqual([...Object.keys(moved), field]);
  expect(await cluster.lockstep('apply', declare(path, { ...changed, ...moved }))).toMatchObject({ code: 0 });
});

const plugins = Object.fromEntries(
  ['v1.0.0', 'v2.0.0'].map((version) => {
    const { file } = writeScriptedPlugin(join(pluginDirectory, version), join(folder, version), { version });
    return [`secret/own/${version}`, { command: version, sha256: file.sha256, env: { KEY: version } }];
  }),
);
const signer = { plugin: 'transit', address: 'https://127.0.0.1:1', verify: false };
const webhook = { url: 'http://127.0.0.1:1/', event_types: 'none' };

test.each<[string, (value: string) => object]>([
  ['token', (token) => ({ external_keys: { remote: { ...signer, token } } })],
  [
    'secret',
    (value) => ({ objects: { 'sys/events/webhooks/chat': { ...webhook, secret: `whsec_${value.repeat(8)}` } } }),
  ],
  [
    'env',
    (KEY) => ({ plugins: { ...plugins, 'secret/own/v1.0.0': { ...plugins['secret/own/v1.0.0'], env: { KEY } } } }),
  ],
  [
    'password',
    (password) => ({
      namespaces: { team: { auth: { userpass: { type: 'userpass' } }, ...declareUser('mia', { password }) } },
    }),
  ],
])('detects a change of %s in the other kinds of resource', async (field, build) => {
  expect(await cluster.lockstep('apply', build('b25l'))).toMatchObject({ code: 0 });
  expect(await listPlannedFields(build('dHdv'))).toEqual([field]);
  const applied = await cluster.lockstep('apply', build('dHdv'));
  expect(applied).toMatchObject({ code: 0, out: expect.not.stringContaining('dHdv') });
  expect(await cluster.lockstep('plan', build('dHdv'))).toEqual(unchanged);
});

test("does not remove or replace a plugin's env unless the file says so", async () => {
  const { env: _env, ...exported } = plugins['secret/own/v2.0.0'] ?? {};
  const run = (line: string, more: object) =>
    cluster.lockstep(line, { plugins: { 'secret/own/v2.0.0': { ...exported, ...more } } });
  const read = () => cluster.node.data('GET', 'sys/plugins/catalog/secret/own?version=v2.0.0');
  expect((await run('apply', { env: { KEY: 'v2.0.0' } })).code).toBe(0);
  expect(await run('plan', {})).toEqual(unchanged);
  for (const line of ['plan', 'apply --yes'])
    expect(await run(line, { args: ['-v'] })).toMatchObject({
      code: 1,
      err: expect.stringContaining('a change would remove env: declare it, or declare it as {}'),
    });
  const ignored = { args: ['-v'], env: { KEY: 'other' }, ignore_changes: ['env'] };
  expect(await run('apply --yes', ignored)).toMatchObject({ code: 1, err: expect.stringContaining('replace env') });
  expect(await read()).toMatchObject({ args: [], env_set: true });

  expect((await run('apply --yes', { env: {} })).code).toBe(0);
  expect(await read()).not.toHaveProperty('env_set');
  expect(await run('plan', { env: {} })).toEqual(unchanged);
  expect((await run('apply --yes', { args: ['-v'] })).code).toBe(0);
});

test('writes a field that is added later, and repeats it where a write replaces all fields', async () => {
  const path = 'auth/kubernetes/config';
  const fields = { kubernetes_host: 'https://127.0.0.1:1', disable_local_ca_jwt: true, kubernetes_ca_cert: '' };
  const jwt = 'eyJhbGciOiJSUzI1NiJ9.e30.c2ln';
  for (const more of [{}, { token_reviewer_jwt: jwt }, { token_reviewer_jwt: jwt, kubernetes_host: 'https://[::1]' }]) {
    expect(await cluster.lockstep('apply', declare(path, { ...fields, ...more }))).toMatchObject({ code: 0 });
    const { data } = (await cluster.node.call('GET', path)).body;
    expect(data).toMatchObject({ token_reviewer_jwt_set: 'token_reviewer_jwt' in more });
  }
});

const undecided = (field: string) => ({
  code: 2,
  err: expect.stringMatching(new RegExp(`--rewrite.*--keep-values.*${field}`, 's')),
});

test('without a hash, as after an upgrade, it compares the stored password, and writes the next change', async () => {
  await cluster.write('auth/userpass/users/old', { password: 'first-password' });
  const declared = declareUser('old', { password: 'first-password' });
  for (const command of ['drift', 'apply']) expect(await cluster.lockstep(command, declared)).toEqual(unchanged);
  await cluster.write('auth/userpass/users/old/password', { password: 'rotated-password' });
  expect(await cluster.lockstep('apply', declared)).toEqual(unchanged);
  await cluster.lockstep('apply --yes', declareUser('old', { password: 'second-password' }));
  expect(await canLogIn('old', 'second-password')).toBe(true);
});

test.each([
  ['--keep-values', 'stored-password'],
  ['--rewrite auth/userpass/users/unsure', 'declared-password'],
])('without a hash, it fails on another password until %s decides', async (option, password) => {
  await cluster.node.call('DELETE', 'auth/userpass/users/unsure');
  await cluster.write('auth/userpass/users/unsure', { password: 'stored-password' });
  const declared = declareUser('unsure', { password: 'declared-password', token_ttl: '1h' });
  for (const command of ['apply', 'apply', 'drift'])
    expect(await cluster.lockstep(command, declared)).toMatchObject(undecided('auth/userpass/users/unsure: password'));
  expect(await cluster.node.client.read('auth/userpass/users/unsure', 'data.token_ttl')).toBe(3600);
  expect(await canLogIn('unsure', 'stored-password')).toBe(true);

  expect((await cluster.lockstep(`apply --yes ${option}`, declared)).code).toBe(0);
  expect(await canLogIn('unsure', password)).toBe(true);
  expect(await cluster.lockstep('apply', declared)).toEqual(unchanged);
  expect(await cluster.lockstep('apply --rewrite auth/userpass/users/usnure', declared)).toMatchObject({ code: 1 });
});

const account = { directory_url: 'https://127.0.0.1:1/', agree_to_terms: true, eab_key_id: 'id' };
const awsKey = { access_key: 'AKIAIOSFODNN7EXAMPLE' };
const kubernetes = { kubernetes_host: 'https://127.0.0.1:1', disable_local_ca_jwt: true };

test.each([
  ['sys/auth/by-hand-1', 'ldap', 'config', 'bindpass', { url: 'ldaps://127.0.0.1:1', binddn: 'cn=a' }],
  ['sys/auth/by-hand-2', 'kubernetes', 'config', 'token_reviewer_jwt', kubernetes],
  ['sys/auth/by-hand-3', 'aws', 'config/client', 'secret_key', awsKey],
  ['sys/mounts/by-hand-4', 'aws', 'config/root', 'secret_key', awsKey],
  ['sys/mounts/by-hand-5', 'database', 'config/shop', 'password', connection],
  ['sys/mounts/by-hand-6', 'public-ca', 'zones/example.com', 'tsig_secret', zone],
  ['sys/mounts/by-hand-7', 'public-ca', 'accounts/main', 'eab_hmac_key', account],
])('without a hash, it compares the stored value of %s (%s)', async (mount, type, object, field, fields) => {
  const path = `${mount.replace(/^sys\/(mounts\/)?/, '')}/${object}`;
  await cluster.write(mount, { type });
  await cluster.write(path, { ...fields, [field]: 'b25l' });
  const drift = (value: string) => cluster.lockstep('drift', { objects: { [path]: { ...fields, [field]: value } } });
  expect(await drift('b25l')).toEqual(unchanged);
  expect(await drift('dHdv')).toMatchObject(undecided(`${path}: ${field}`));
});

test('without a hash, it compares the signing key of a webhook', async () => {
  const path = 'sys/events/webhooks/by-hand';
  const build = (value: string) => ({ ...webhook, secret: `whsec_${value.repeat(8)}` });
  await cluster.write(path, build('b25l'));
  expect(await cluster.lockstep('drift', { objects: { [path]: build('b25l') } })).toEqual(unchanged);
  expect((await cluster.lockstep('drift', { objects: { [path]: build('dHdv') } })).code).toBe(2);
});

test('without a hash, it writes a value that the cluster lacks', async () => {
  await cluster.write('sys/auth/anonymous', { type: 'ldap' });
  await cluster.write('auth/anonymous/config', { url: 'ldaps://127.0.0.1:1' });
  const declared = { objects: { 'auth/anonymous/config': { url: 'ldaps://127.0.0.1:1', bindpass: 'first' } } };
  expect(await listPlannedFields(declared)).toEqual(['bindpass']);
});

test('does not take a field that it could not record for a new one', async () => {
  const path = 'auth/partial/config';
  await cluster.write('sys/auth/partial', { type: 'ldap' });
  const fields = { url: 'ldaps://127.0.0.1:1', binddn: 'cn=a' };
  await cluster.write(path, { ...fields, bindpass: 'rotated' });
  const missing = { objects: { [path]: { ...fields, userdn: 'ou=a', bindpass: { env: 'UNSET' } } } };
  expect(await cluster.lockstep('apply', missing)).toMatchObject({ code: 0, err: expect.stringContaining('UNSET') });
  expect(await listPlannedFields({ objects: { [path]: { ...fields, userdn: 'ou=a', bindpass: 'first' } } })).toEqual(
    [],
  );
});

test('writes a password again after password_hash has replaced it', async () => {
  const declared = declareUser('back', { password: 'first-password' });
  await cluster.lockstep('apply', declared);
  await cluster.lockstep('apply --yes', declareUser('back', { password_hash: `$2b$04$${'a'.repeat(53)}` }));
  expect(await canLogIn('back', 'first-password')).toBe(false);
  expect((await cluster.lockstep('apply --yes', declared)).code).toBe(0);
  expect(await canLogIn('back', 'first-password')).toBe(true);
});

test("writes a plugin's env again after a registration without it", async () => {
  const { env, ...registration } = Object(plugins['secret/own/v2.0.0']);
  const build = (more: object) => ({ plugins: { 'secret/own/v2.0.0': { ...registration, ...more } } });
  await cluster.lockstep('apply', { plugins });
  expect((await cluster.lockstep('apply', build({ args: ['--quiet'], env: {} }))).code).toBe(0);
  expect(await listPlannedFields(build({ args: ['--quiet'], env }))).toEqual(['env']);
  expect(await listPlannedFields({ plugins: { 'secret/own/v1.0.0': plugins['secret/own/v1.0.0'] } })).toEqual([]);
});

test('undoes no rotation after a file without the password has changed another field', async () => {
  const declared = declareUser('exported', { password: 'first-password' });
  await cluster.lockstep('apply', declared);
  await cluster.write('auth/userpass/users/exported/password', { password: 'rotated-password' });
  await cluster.lockstep('apply', declareUser('exported', { token_ttl: '1h' }));
  expect((await cluster.lockstep('apply', declared)).code).toBe(0);
  expect(await canLogIn('exported', 'rotated-password')).toBe(true);
});

test('does not trust a hash after a write that it could not record', async () => {
  const [first, second] = ['first-password', 'second-password'].map((password) => declareUser('torn', { password }));
  await cluster.lockstep('apply', first);
  let isWritten = false;
  await using proxy = await cluster.startProxy(({ method, url }) => {
    isWritten ||= method !== 'GET' && url === '/v1/auth/userpass/users/torn';
    return isWritten && url === '/v1/sys/declared-values/record' ? 400 : undefined;
  });
  expect((await cluster.lockstep(`apply --yes --address ${proxy.address}`, second)).code).toBe(2);
  expect(await canLogIn('torn', 'second-password')).toBe(true);
  expect(await cluster.lockstep('apply --yes', first)).toMatchObject(undecided('torn: password'));
  expect((await cluster.lockstep('apply --yes', second)).code).toBe(0);
  expect(await cluster.lockstep('apply', second)).toEqual(unchanged);
});

test('continues with a corrected or a reverted file after the cluster has refused a password', async () => {
  const apply = (password: string) => cluster.lockstep('apply --yes', declareUser('refused', { password }));
  const tooLong = 'é'.repeat(40);
  await apply('first-password');
  expect((await apply(tooLong)).code).toBe(2);
  expect(await apply('first-password')).toEqual(unchanged);
  expect((await apply(tooLong)).code).toBe(2);
  expect((await apply('second-password')).code).toBe(0);
  expect(await canLogIn('refused', 'second-password')).toBe(true);
});

test.each([[{ file: join(folder, 'empty') }], ['']])(
  'refuses to replace a password with the empty %j',
  async (empty) => {
    writeFileSync(join(folder, 'empty'), '');
    const declared = declareUser('blank', { password: 'first-password' });
    await cluster.lockstep('apply', declared);
    const refused = await cluster.lockstep('apply --yes', declareUser('blank', { password: empty }));
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('password is empty') });
    expect(await cluster.lockstep('apply', declared)).toEqual(unchanged);
  },
);

test('fails if its token may not compare a password', async () => {
  await cluster.lockstep('apply', declareUser('foreign', { password: 'first-password' }));
  const token = await createToken('creator', 'path "auth/userpass/*" { capabilities = ["read", "create"] }');
  const changed = declareUser('foreign', { password: 'second-password' });
  expect((await cluster.lockstep('apply', changed, token)).code).toBe(2);
  expect((await cluster.lockstep('apply --keep-values', changed, token)).code).toBe(0);
});

test('a write of all fields neither replaces nor removes a value that nobody has chosen', async () => {
  const path = 'auth/whole/config';
  await cluster.write('sys/auth/whole', { type: 'kubernetes' });
  await cluster.write(path, { ...kubernetes, token_reviewer_jwt: 'stored' });
  const moved = { ...kubernetes, kubernetes_host: 'https://127.0.0.1:2' };
  const apply = (line: string, more: object) => cluster.lockstep(line, { objects: { [path]: { ...moved, ...more } } });
  const refusal = { code: 1, err: expect.stringContaining('token_reviewer_jwt') };
  expect(await apply('apply --keep-values', { token_reviewer_jwt: 'declared' })).toMatchObject(refusal);
  expect(await apply('apply', {})).toMatchObject(refusal);
  const stored = { objects: { [path]: { ...kubernetes, token_reviewer_jwt: 'stored' } } };
  expect(await cluster.lockstep('drift', stored)).toEqual(unchanged);
  expect((await apply(`apply --rewrite ${path}`, { token_reviewer_jwt: 'declared' })).code).toBe(0);
  expect((await apply('apply', { token_reviewer_jwt: '' })).code).toBe(0);
  expect(await cluster.node.client.read(path, 'data.token_reviewer_jwt_set')).toBe(false);
});

test('undoes no rotation after a file without the password has changed another write-only field', async () => {
  const path = 'database/config/two';
  await cluster.lockstep('apply', declare(path, { ...connection, password: 'first' }));
  await cluster.write(path, { password: 'rotated', verify_connection: false });
  expect((await cluster.lockstep('apply', declare(path, { ...connection, api_token: 'new' }))).code).toBe(0);
  expect(await listPlannedFields(declare(path, { ...connection, api_token: 'new', password: 'first' }))).toEqual([]);
});

test('takes over an object that was created with options which no read returns', async () => {
  await cluster.write('sys/mounts/codes', { type: 'totp' });
  const key = { generate: true, issuer: 'Shop', account_name: 'ann', key_size: 32 };
  await cluster.write('codes/keys/ann', key);
  expect(await cluster.lockstep('apply', { objects: { 'codes/keys/ann': key } })).toEqual(unchanged);
});

test('compares the key of a TOTP account, and replaces it only with --rewrite', async () => {
  const path = 'shared-codes/keys/ops';
  const build = (key: string) => ({ key, issuer: 'Shop', account_name: 'ops' });
  const apply = (line: string, key: string) => cluster.lockstep(line, { objects: { [path]: build(key) } });
  await cluster.write('sys/mounts/shared-codes', { type: 'totp' });
  await cluster.write(path, build('MZXW6YTB'));
  expect(await apply('apply', 'mzxw 6ytb')).toEqual(unchanged);
  expect(await apply('apply', 'GEZDGNBV')).toMatchObject({ code: 1, err: expect.stringContaining('--rewrite') });
  await cluster.write(path, build('GEZDGNBV'));
  expect(await apply('apply', 'GEZDGNBV')).toEqual(unchanged);
  expect((await apply(`apply --rewrite ${path}`, 'MFRGGZDF')).code).toBe(0);
  const body = { path, data: build('MFRGGZDF'), fields: ['key'] };
  await cluster.write('sys/declared-values/record', { ...body, fields: [], other_fields: 'unconfirm' });
  expect(await cluster.write('sys/declared-values/compare', body)).toEqual({ fields: { key: 'stored' } });
});

test('names each value that --keep-values keeps', async () => {
  await cluster.write('auth/userpass/users/keeper', { password: 'stored-password' });
  expect(await cluster.lockstep('apply --keep-values', declareUser('keeper', { password: 'declared' }))).toEqual({
    code: 0,
    out: 'No compared field differs.\n',
    err: expect.stringMatching(/keeps.*auth\/userpass\/users\/keeper: password/s),
  });
});

test("only a token with sudo can test a guess against a user's own password", async () => {
  await cluster.write('auth/userpass/users/own', { password: 'own-password' });
  const body = { path: 'auth/userpass/users/own', data: { password: 'own-password' }, fields: ['password'] };
  const token = await createToken('updater', 'path "auth/userpass/*" { capabilities = ["update"] }');
  const compared = await cluster.node.call('POST', 'sys/declared-values/compare', { token, body });
  expect(compared.body['data']).toEqual({ fields: { password: 'unknown' } });
  expect(await cluster.write('sys/declared-values/compare', body)).toEqual({ fields: { password: 'stored' } });
});

test('leaves a generated or ignored password alone', async () => {
  await cluster.lockstep('apply', declareUser('generated', { password: { generate: 20 } }));
  expect(await cluster.lockstep('apply', declareUser('generated', { password: { generate: 20 } }))).toEqual(unchanged);
  await cluster.lockstep('apply', declareUser('ignored', { password: 'first-password' }));
  const ignored = declareUser('ignored', { password: 'second-password', ignore_changes: ['password'] });
  expect(await cluster.lockstep('apply', ignored)).toEqual(unchanged);
});

test('only a token that could write a value can test a guess', async () => {
  const declared = declareUser('ann', { password: 'first-password' });
  await cluster.lockstep('apply', declared);
  const rule = (rest: string): string => `path "auth/userpass/*" { ${rest} }`;
  const reader = await createToken('reader', rule('capabilities = ["read", "create"]'));
  const limited = rule('capabilities = ["read", "update"]\ndenied_parameters = { "password" = [] }');
  const writer = await createToken('writer', rule('capabilities = ["read", "update"]'));
  const body = { path: 'auth/userpass/users/ann', data: { password: 'first-password' }, fields: ['password'] };
  for (const token of [reader, await createToken('limited', limited)])
    for (const action of ['compare', 'record'])
      expect((await cluster.node.call('POST', `sys/declared-values/${action}`, { token, body })).status).toBe(403);
  const compared = await cluster.node.call('POST', 'sys/declared-values/compare', { token: writer, body });
  expect(compared.body['data']).toEqual({ fields: { password: 'same' } });
  expect(await cluster.lockstep('drift', declared, reader)).toEqual({
    code: 0,
    out: 'No compared field differs.\n',
    err: expect.stringContaining('auth/userpass/users/ann: password'),
  });
});

test('the hashes end with their object', async () => {
  await cluster.lockstep('apply', declareUser('gone', { password: 'first-password' }));
  await cluster.node.call('DELETE', 'auth/userpass/users/GONE');
  const body = { path: 'auth/userpass/users/gone', data: { password: 'first-password' }, fields: ['password'] };
  expect(await cluster.write('sys/declared-values/compare', body)).toEqual({ fields: { password: 'unknown' } });
});
