// Tests node-vault with every engine and every auth method that it supports.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { createRequire } from 'node:module';
import { serverAddress, caCertificate, runCheck, readFixture, rootToken } from './checks.mjs';

const require = createRequire(import.meta.url);
/**
 * Creates a client with the root token. Use a new client for each check that logs in or creates a token, because
 * node-vault then overwrites the client's token.
 */
const connect = (tls = {}) =>
  require('node-vault')({ endpoint: serverAddress, token: rootToken, requestOptions: { ca: caCertificate, ...tls } });
const client = connect();
const assertRejected = (request, status) => assert.rejects(request, (error) => error.response.statusCode === status);

console.log('version', require('node-vault/package.json').version);

const user = { username: 'ann', password: readFixture('password') };
const pod = { role: 'app', jwt: readFixture('jwt') };
const logins = {
  approleLogin: { role_id: 'app', secret_id: readFixture('secret-id') },
  userpassLogin: user,
  ldapLogin: user,
  kubernetesLogin: { ...pod, mount_point: 'kubernetes' },
  jwtLogin: pod,
  certLogin: {},
};
for (const [login, fields] of Object.entries(logins)) {
  await runCheck(login, async () => {
    const own = connect(
      login === 'certLogin' ? { cert: readFixture('client.pem'), key: readFixture('client.key') } : {},
    );
    await own[login](fields);
    assert.deepEqual((await own.tokenLookupSelf()).data.policies, ['app', 'default']);
    assert.equal((await own.tokenRenewSelf({ increment: '10m' })).auth.lease_duration, 600);
    assert.equal((await own.read('kv1/app')).data.password, 'one');
    await own.tokenRevokeSelf();
    await assertRejected(own.read('kv1/app'), 403);
  });
}

await runCheck('kv 2', async () => {
  await client.write('kv2/data/js/app', { data: { a: 'b' } });
  await client.update('kv2/data/js/app', { data: { c: 'd' } });
  assert.deepEqual((await client.read('kv2/data/js/app')).data.data, { a: 'b', c: 'd' });
  assert.deepEqual((await client.list('kv2/metadata/js')).data.keys, ['app']);
  await client.destroySecretVersions({ mount_point: 'kv2', path: 'js/app', versions: [1] });
  await assertRejected(client.read('kv2/data/js/app?version=1'), 404);
  await client.delete('kv2/data/js/app');
  await assertRejected(client.read('kv2/data/js/app'), 404);
});
for (const mount of ['kv1', 'cubbyhole']) {
  await runCheck(mount, async () => {
    await client.write(`${mount}/js/app`, { a: 'b' });
    assert.deepEqual((await client.read(`${mount}/js/app`)).data, { a: 'b' });
    await client.delete(`${mount}/js/app`);
    await assertRejected(client.list(`${mount}/js`), 404);
  });
}
await runCheck('transit', async () => {
  const name = 'js';
  await client.transitCreateKey({ name });
  const first = (await client.encryptData({ name, plaintext: 'YQ==' })).data;
  await client.write('transit/keys/js/rotate', {});
  const { ciphertext } = (await client.rewrapData({ name, ciphertext: first.ciphertext })).data;
  assert.equal((await client.decryptData({ name, ciphertext })).data.plaintext, 'YQ==');
  assert.equal((await client.transitReadKey({ name })).data.latest_version, 2);
  assert.ok((await client.transitListKeys()).data.keys.includes(name));
});
await runCheck('pki', async () => {
  const { data } = await client.write('pki/issue/app', { common_name: 'js.example.com' });
  assert.ok(new X509Certificate(data.certificate).verify(new X509Certificate(data.issuing_ca).publicKey));
  assert.ok((await client.write('pki/revoke', { serial_number: data.serial_number })).data.revocation_time > 0);
});
await runCheck('ssh', async () => {
  await client.mount({ mount_point: 'js-ssh', type: 'ssh' });
  await client.write('js-ssh/config/ca', { key_type: 'ed25519' });
  await client.write('js-ssh/roles/app', { key_type: 'ca', allow_user_certificates: true, allowed_users: 'ann' });
  const { data } = await client.write('js-ssh/issue/app', { key_type: 'ed25519', valid_principals: 'ann' });
  assert.match(data.signed_key, /^ssh-ed25519-cert/);
});
await runCheck('totp', async () => {
  await client.mount({ mount_point: 'js-totp', type: 'totp' });
  await client.write('js-totp/keys/ann', { generate: true, issuer: 'Example', account_name: 'ann' });
  const { code } = (await client.read('js-totp/code/ann')).data;
  assert.equal((await client.write('js-totp/code/ann', { code })).data.valid, true);
});
await runCheck('database', async () => {
  const { lease_id } = await client.generateDatabaseCredentials({ databasePath: 'database', name: 'app' });
  assert.equal((await client.renew({ lease_id, increment: 600 })).lease_duration, 600);
  await client.revoke({ lease_id });
  await assertRejected(client.renew({ lease_id }), 400);
});
await runCheck('policies', async () => {
  const rules = 'path "kv2/*" { capabilities = ["read"] }';
  await client.addPolicy({ name: 'js', rules });
  assert.ok((await client.policies()).policies.includes('js'));
  assert.equal((await client.getPolicy({ name: 'js' })).rules, rules);
  await client.removePolicy({ name: 'js' });
});
await runCheck('approle administration', async () => {
  const role = { mount_point: 'js-role', role_name: 'js' };
  await client.enableAuth({ mount_point: 'js-role', type: 'approle' });
  await client.addApproleRole({ ...role, policies: 'app' });
  await client.updateApproleRoleId({ ...role, role_id: 'chosen' });
  assert.equal((await client.getApproleRoleId(role)).data.role_id, 'chosen');
  const { secret_id, secret_id_accessor } = (await client.getApproleRoleSecret(role)).data;
  assert.deepEqual((await client.approleSecretAccessors(role)).data.keys, [secret_id_accessor]);
  await client.approleSecretDestroy({ ...role, secret_id });
  await assertRejected(connect().approleLogin({ mount_point: 'js-role', role_id: 'chosen', secret_id }), 400);
  await client.disableAuth({ mount_point: 'js-role' });
  assert.equal((await client.auths())['js-role/'], undefined);
});
await runCheck('tokens', async () => {
  await client.addTokenRole({ role_name: 'js', allowed_policies: 'app' });
  const { auth } = await connect().tokenCreateRole({ role_name: 'js', ttl: '1h' });
  assert.equal((await client.tokenLookupAccessor({ accessor: auth.accessor })).data.role, 'js');
  await client.tokenRevoke({ token: auth.client_token });
  await assertRejected(client.tokenLookup({ token: auth.client_token }), 403);
});
await runCheck('wrapping', async () => {
  const { wrap_info } = await client.read('kv1/app', { headers: { 'X-Vault-Wrap-TTL': '5m' } });
  assert.equal((await client.unwrap({ token: wrap_info.token })).data.password, 'one');
  await assertRejected(client.unwrap({ token: wrap_info.token }), 400);
});
await runCheck('status', async () => {
  assert.equal((await client.status()).sealed, false);
  assert.equal((await client.health()).initialized, true);
  assert.equal((await client.leader()).ha_enabled, true);
  assert.equal((await client.mounts())['kv2/'].options.version, '2');
  assert.ok((await client.help('sys/policy')).help);
});
