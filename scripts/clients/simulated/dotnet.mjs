// NOT VaultSharp. This sends requests in its form and checks the JSON types that its models need.
import assert from 'node:assert/strict';
import { assertTypes, call, check, fixture, rootToken } from '../checks.mjs';

/** It labels JSON bodies as plain text, and sends many unset options as null. */
async function sharp(method, path, body, token = rootToken) {
  const headers = {
    ...(body === undefined ? {} : { 'Content-Type': 'text/plain; charset=utf-8' }),
    ...(token === null ? {} : { 'X-Vault-Token': token }),
  };
  const secret = await call(method, path, body, { headers });
  if (secret !== '')
    assertTypes(secret, { string: 'request_id lease_id', integer: 'lease_duration', boolean: 'renewable' });
  return secret;
}

console.log('version simulated');
const logins = {
  'approle/login': { role_id: 'app', secret_id: fixture('secret-id') },
  'userpass/login/ann': { password: fixture('password') },
  'kubernetes/login': { role: 'app', jwt: fixture('jwt') },
};
for (const [path, fields] of Object.entries(logins)) {
  await check(path, async () => {
    const { auth } = await sharp('POST', `auth/${path}`, fields, null);
    assertTypes(auth, { strings: 'policies', integer: 'lease_duration', string: 'accessor' });
    assert.ok(Object.values(auth.metadata).every((value) => typeof value === 'string'));
    const { data } = await sharp('GET', 'auth/token/lookup-self', undefined, auth.client_token);
    assertTypes(data, { integer: 'creation_time creation_ttl explicit_max_ttl num_uses ttl', time: 'expire_time' });
  });
}
await check('kv 2', async () => {
  const { data } = await sharp('POST', 'kv2/data/dotnet', { data: { a: { b: 1 } }, options: { cas: 0 } });
  assertTypes(data, { time: 'created_time', string: 'deletion_time', boolean: 'destroyed', integer: 'version' });
  assert.deepEqual((await sharp('GET', 'kv2/data/dotnet?version=1')).data.data, { a: { b: 1 } });
  assert.deepEqual((await sharp('GET', 'kv2/subkeys/dotnet?version=0&depth=0')).data.subkeys, { a: { b: null } });
  const metadata = (await sharp('GET', 'kv2/metadata/dotnet')).data;
  assertTypes(metadata, { integer: 'current_version max_versions oldest_version', string: 'delete_version_after' });
  assert.ok((await sharp('GET', 'kv2/metadata/?list=true')).data.keys.includes('dotnet'));
});
await check('transit', async () => {
  const defaults = { type: 'aes256-gcm96', partial_failure_response_code: 400 };
  const { ciphertext } = (await sharp('POST', 'transit/encrypt/app', { ...defaults, plaintext: 'YQ==' })).data;
  const { data } = await sharp('POST', 'transit/decrypt/app', { batch_input: [{ ciphertext, context: null }] });
  assert.equal(data.batch_results[0].plaintext, 'YQ==');
});
await check('pki', async () => {
  const unset = { alt_names: null, ip_sans: null, uri_sans: null, other_sans: null, ttl: null };
  const defaults = { format: 'pem', private_key_format: 'der', exclude_cn_from_sans: false };
  const { data } = await sharp('POST', 'pki/issue/app', { ...unset, ...defaults, common_name: 'a.example.com' });
  assertTypes(data, { string: 'certificate issuing_ca serial_number', strings: 'ca_chain', integer: 'expiration' });
  assert.match(data.private_key, /^-----BEGIN RSA PRIVATE KEY/);
});
await check('database', async () => {
  const { lease_id, data } = await sharp('GET', 'database/creds/app');
  assertTypes(data, { string: 'username password' });
  assert.equal((await sharp('PUT', 'sys/leases/renew', { lease_id, increment: 600 })).lease_duration, 600);
  await sharp('PUT', 'sys/leases/revoke', { lease_id });
});
