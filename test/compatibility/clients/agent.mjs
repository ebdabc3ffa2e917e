// `bao agent` and `vault agent`: auto-auth with each method, templates, and renewal of tokens, leases and certificates.
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { appRole, autoAuth, programVersion, withDaemon } from './daemon.mjs';
import { call, check, eventually, fixturePath, hasDatabase, rootToken } from './checks.mjs';

const read = (file) => readFileSync(file, 'utf8');
const written = (file) => eventually(() => read(file));
const lookUp = async (token) => (await call('POST', 'auth/token/lookup', { token })).data;
const renders = (file, expected) => eventually(() => assert.equal(read(file), expected));

console.log('version', programVersion());

const secretIdPath = 'auth/approle/role/app/secret-id';
const wrapping = { headers: { 'X-Vault-Token': rootToken, 'X-Vault-Wrap-TTL': '10m' } };
writeFileSync('wrapped', (await call('POST', secretIdPath, {}, wrapping)).wrap_info.token);
writeFileSync('given', (await call('POST', 'auth/token/create', { policies: ['app'] })).auth.client_token);
const methods = {
  approle: { ...appRole, secret_id_file_path: 'wrapped', secret_id_response_wrapping_path: secretIdPath },
  kubernetes: { role: 'app', token_path: fixturePath('jwt') },
  jwt: { role: 'app', path: fixturePath('jwt'), remove_jwt_after_reading: false },
  cert: { name: 'app', client_cert: fixturePath('client.pem'), client_key: fixturePath('client.key') },
  token_file: { token_file_path: 'given' },
};
for (const [type, config] of Object.entries(methods)) {
  await check(`auto-auth with ${type}`, () =>
    withDaemon('agent', { auto_auth: autoAuth({ type, config }, type) }, async () => {
      assert.deepEqual((await lookUp(await written(type))).policies, ['app', 'default']);
    }),
  );
}

await check('auto-auth with a wrapped response', () =>
  withDaemon(
    'agent',
    { auto_auth: autoAuth({ type: 'approle', config: appRole, wrap_ttl: '5m' }, 'sink') },
    async () => {
      const { token } = JSON.parse(await written('sink'));
      assert.deepEqual((await call('PUT', 'sys/wrapping/unwrap', { token })).auth.policies, ['app', 'default']);
    },
  ),
);

await call('DELETE', 'kv2/metadata/agent/config');
await call('POST', 'kv2/data/agent/config', { data: { color: 'red' } });
await call('POST', 'auth/approle/role/agent', { role_id: 'agent', token_policies: 'app', token_period: '8s' });
writeFileSync('role-id', 'agent');
writeFileSync('secret-id', (await call('POST', 'auth/approle/role/agent/secret-id')).data.secret_id);
const shortLived = { ...appRole, role_id_file_path: 'role-id', secret_id_file_path: 'secret-id' };
const templates = {
  kv1: '{{ with secret "kv1/app" }}{{ .Data.password }}{{ end }}',
  kv2: '{{ with secret "kv2/agent/config" }}{{ .Data.data.color }} {{ .Data.metadata.version }}{{ end }}',
  list: '{{ range secrets "kv2/agent" }}{{ . }}{{ end }}',
  transit: '{{ with secret "transit/encrypt/app" "plaintext=YQ==" }}{{ .Data.ciphertext }}{{ end }}',
  pki: '{{ with pkiCert "pki/issue/app" "common_name=a.example.com" }}{{ .Cert }}{{ .Key }}{{ end }}',
  serial: '{{ with secret "pki/issue/app" "common_name=b.example.com" "ttl=6s" }}{{ .Data.serial_number }}{{ end }}',
  ...(hasDatabase ? { lease: '{{ with secret "database/creds/short" }}{{ .LeaseID }}{{ end }}' } : {}),
};
const config = {
  auto_auth: autoAuth({ type: 'approle', config: shortLived }, 'token'),
  template_config: { static_secret_render_interval: '1s' },
  template: Object.entries(templates).map(([destination, contents]) => ({ destination, contents })),
};

/** The agent renews once at the start. An expiry more than 11 s after the issue of an 8 s lease proves a later renewal. */
function assertRenewed({ issue_time, expire_time }) {
  assert.ok(Date.parse(expire_time) - Date.parse(issue_time) > 11_000, `issued ${issue_time}, expires ${expire_time}`);
}

await withDaemon('agent', config, async () => {
  await check('kv 1 template', () => renders('kv1', 'one'));
  await check('kv 2 template', () => renders('kv2', 'red 1'));
  await check('list template', () => renders('list', 'config'));
  await check('transit template', async () => {
    const { data } = await call('POST', 'transit/decrypt/app', { ciphertext: await written('transit') });
    assert.equal(data.plaintext, 'YQ==');
  });
  await check('pkiCert template', async () => {
    const pem = await written('pki');
    assert.equal(new X509Certificate(pem).subject, 'CN=a.example.com');
    assert.ok(new X509Certificate(pem).checkPrivateKey(createPrivateKey(pem)));
  });
  await check('a changed secret is rendered again', async () => {
    await call('POST', 'kv2/data/agent/config', { data: { color: 'blue' } });
    await renders('kv2', 'blue 2');
  });
  await check('an expiring certificate is replaced', async () => {
    const first = await written('serial');
    await eventually(() => assert.notEqual(read('serial'), first));
  });
  await check('the token is renewed', () => eventually(async () => assertRenewed(await lookUp(read('token')))));
  await check('database lease is renewed', () =>
    eventually(async () => assertRenewed((await call('PUT', 'sys/leases/lookup', { lease_id: read('lease') })).data)),
  );
  await check('a revoked token is replaced', async () => {
    const token = read('token');
    await call('POST', 'auth/token/revoke', { token });
    await eventually(() => assert.notEqual(read('token'), token));
    await call('POST', 'kv2/data/agent/config', { data: { color: 'green' } });
    await renders('kv2', 'green 3');
  });
});
