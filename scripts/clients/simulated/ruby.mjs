// NOT the Ruby gem `vault`. This sends requests in the gem's form and checks the fields that it decodes.
import assert from 'node:assert/strict';
import { assertTypes, call, check, fixture, rootToken } from '../checks.mjs';

/** Older releases speak only TLS 1.2. Every request has a JSON content type, and logins carry the client's current token. */
const gem = (method, path, body, headers = {}) =>
  call(method, path, body, {
    maxVersion: 'TLSv1.2',
    headers: { 'Content-Type': 'application/json', Accept: 'application/json', 'X-Vault-Token': rootToken, ...headers },
  });
/** A POST without data is an empty form. */
const form = { 'Content-Type': 'application/x-www-form-urlencoded' };

console.log('version simulated');
await check('logical', async () => {
  assert.equal(await gem('PUT', 'kv1/ruby/a%20b%3Ac', { a: 'b' }), '');
  assert.deepEqual((await gem('GET', 'kv1/ruby/a%20b%3Ac')).data, { a: 'b' });
  assert.deepEqual((await gem('GET', 'kv1/ruby?list=true')).data.keys, ['a b:c']);
  await gem('DELETE', 'kv1/ruby/a%20b%3Ac');
  await assert.rejects(gem('GET', 'kv1/ruby?list=true'), { status: 404 });
});
await check('kv', async () => {
  await gem('POST', 'kv2/data/ruby', { data: { a: 'b' } });
  await gem('PATCH', 'kv2/metadata/ruby', { max_versions: 3 }, { 'Content-Type': 'application/merge-patch+json' });
  assert.equal((await gem('GET', 'kv2/metadata/ruby')).data.max_versions, 3);
  for (const action of ['delete', 'undelete']) await gem('POST', `kv2/${action}/ruby`, { versions: [1] });
  const { data } = await gem('GET', 'kv2/data/ruby?version=1');
  assertTypes(data.metadata, { time: 'created_time', integer: 'version' });
  assert.ok((await gem('GET', 'kv2/metadata/?list=true')).data.keys.includes('ruby'));
});
const logins = {
  'approle/login': { role_id: 'app', secret_id: fixture('secret-id') },
  'userpass/login/ann': { password: fixture('password') },
  'ldap/login/ann': { password: fixture('password') },
};
for (const [path, fields] of Object.entries(logins)) {
  await check(path, async () => {
    const { auth } = await gem('POST', `auth/${path}`, fields);
    assertTypes(auth, { string: 'accessor', strings: 'policies', integer: 'lease_duration', boolean: 'renewable' });
    const own = { 'X-Vault-Token': auth.client_token };
    assert.equal((await gem('PUT', 'auth/token/renew-self', { increment: 0 }, own)).auth.lease_duration, 3600);
    await gem('POST', 'auth/token/revoke-self', '', { ...own, ...form });
    await assert.rejects(gem('GET', 'auth/token/lookup-self', undefined, own), { status: 403 });
  });
}
await check('unwrap through the cubbyhole', async () => {
  const { wrap_info } = await gem('GET', 'kv1/app', undefined, { 'X-Vault-Wrap-TTL': '300' });
  assertTypes(wrap_info, { time: 'creation_time', integer: 'ttl' });
  const { data } = await gem('GET', 'cubbyhole/response', undefined, { 'X-Vault-Token': wrap_info.token });
  assert.equal(JSON.parse(data.response).data.password, 'one');
});
await check('sys', async () => {
  assertTypes(await gem('GET', 'sys/policy/app'), { string: 'name rules' });
  assertTypes((await gem('GET', 'sys/mounts')).data['kv1/'], { string: 'type description' });
  assertTypes(await gem('GET', 'sys/seal-status'), { boolean: 'sealed', integer: 't n progress' });
});
if (process.env.SERVER === 'openbao') console.log('skip database lease: OpenBao has removed sys/renew');
else await check('database lease through sys/renew and sys/revoke', renewAndRevoke);

async function renewAndRevoke() {
  const { lease_id } = await gem('GET', 'database/creds/app');
  assert.equal((await gem('PUT', `sys/renew/${lease_id}`, { increment: 600 })).lease_duration, 600);
  await gem('PUT', `sys/revoke/${lease_id}`);
  await assert.rejects(gem('PUT', `sys/renew/${lease_id}`, { increment: 600 }), { status: 400 });
}
