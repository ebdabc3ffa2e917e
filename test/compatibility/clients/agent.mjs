// `bao agent` and `vault agent`: auto-auth with each method, templates, and renewal of tokens, leases and certificates.
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { appRoleConfig, buildAutoAuthConfig, getProgramVersion, withDaemon } from './daemon.mjs';
import { callApi, runCheck, eventually, getFixturePath, hasDatabase, rootToken } from './checks.mjs';

const read = (file) => readFileSync(file, 'utf8');
const waitForFile = (file) => eventually(() => read(file));
const lookUp = async (token) => (await callApi('POST', 'auth/token/lookup', { token })).data;
const waitForContent = (file, expected) => eventually(() => assert.equal(read(file), expected));

console.log('version', getProgramVersion());

const secretIdPath = 'auth/approle/role/app/secret-id';
const wrapping = { headers: { 'X-Vault-Token': rootToken, 'X-Vault-Wrap-TTL': '10m' } };
writeFileSync('wrapped', (await callApi('POST', secretIdPath, {}, wrapping)).wrap_info.token);
writeFileSync('given', (await callApi('POST', 'auth/token/create', { policies: ['app'] })).auth.client_token);
const methods = {
  approle: { ...appRoleConfig, secret_id_file_path: 'wrapped', secret_id_response_wrapping_path: secretIdPath },
  kubernetes: { role: 'app', token_path: getFixturePath('jwt') },
  jwt: { role: 'app', path: getFixturePath('jwt'), remove_jwt_after_reading: false },
  cert: { name: 'app', client_cert: getFixturePath('client.pem'), client_key: getFixturePath('client.key') },
  token_file: { token_file_path: 'given' },
};
for (const [type, config] of Object.entries(methods)) {
  await runCheck(`auto-auth with ${type}`, () =>
    withDaemon('agent', { auto_auth: buildAutoAuthConfig({ type, config }, type) }, async () => {
      assert.deepEqual((await lookUp(await waitForFile(type))).policies, ['app', 'default']);
    }),
  );
}

await runCheck('auto-auth with a wrapped response', () =>
  withDaemon(
    'agent',
    { auto_auth: buildAutoAuthConfig({ type: 'approle', config: appRoleConfig, wrap_ttl: '5m' }, 'sink') },
    async () => {
      const { token } = JSON.parse(await waitForFile('sink'));
      assert.deepEqual((await callApi('PUT', 'sys/wrapping/unwrap', { token })).auth.policies, ['app', 'default']);
    },
  ),
);

await callApi('DELETE', 'kv2/metadata/agent/config');
await callApi('POST', 'kv2/data/agent/config', { data: { color: 'red' } });
await callApi('POST', 'auth/approle/role/agent', { role_id: 'agent', token_policies: 'app', token_period: '8s' });
writeFileSync('role-id', 'agent');
writeFileSync('secret-id', (await callApi('POST', 'auth/approle/role/agent/secret-id')).data.secret_id);
const shortLived = { ...appRoleConfig, role_id_file_path: 'role-id', secret_id_file_path: 'secret-id' };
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
  auto_auth: buildAutoAuthConfig({ type: 'approle', config: shortLived }, 'token'),
  template_config: { static_secret_render_interval: '1s' },
  template: Object.entries(templates).map(([destination, contents]) => ({ destination, contents })),
};

/**
 * Asserts that the agent keeps renewing an 8-second lease. The agent's initial renewal alone cannot extend the lease's
 * lifetime beyond 11 seconds.
 */
function assertRenewed({ issue_time, expire_time }) {
  assert.ok(Date.parse(expire_time) - Date.parse(issue_time) > 11_000, `issued ${issue_time}, expires ${expire_time}`);
}

await withDaemon('agent', config, async () => {
  await runCheck('kv 1 template', () => waitForContent('kv1', 'one'));
  await runCheck('kv 2 template', () => waitForContent('kv2', 'red 1'));
  await runCheck('list template', () => waitForContent('list', 'config'));
  await runCheck('transit template', async () => {
    const { data } = await callApi('POST', 'transit/decrypt/app', { ciphertext: await waitForFile('transit') });
    assert.equal(data.plaintext, 'YQ==');
  });
  await runCheck('pkiCert template', async () => {
    const pem = await waitForFile('pki');
    assert.equal(new X509Certificate(pem).subject, 'CN=a.example.com');
    assert.ok(new X509Certificate(pem).checkPrivateKey(createPrivateKey(pem)));
  });
  await runCheck('a changed secret is rendered again', async () => {
    await callApi('POST', 'kv2/data/agent/config', { data: { color: 'blue' } });
    await waitForContent('kv2', 'blue 2');
  });
  await runCheck('an expiring certificate is replaced', async () => {
    const first = await waitForFile('serial');
    await eventually(() => assert.notEqual(read('serial'), first));
  });
  await runCheck('the token is renewed', () => eventually(async () => assertRenewed(await lookUp(read('token')))));
  await runCheck('database lease is renewed', () =>
    eventually(async () =>
      assertRenewed((await callApi('PUT', 'sys/leases/lookup', { lease_id: read('lease') })).data),
    ),
  );
  await runCheck('a revoked token is replaced', async () => {
    const token = read('token');
    await callApi('POST', 'auth/token/revoke', { token });
    await eventually(() => assert.notEqual(read('token'), token));
    await callApi('POST', 'kv2/data/agent/config', { data: { color: 'green' } });
    await waitForContent('kv2', 'green 3');
  });
});
