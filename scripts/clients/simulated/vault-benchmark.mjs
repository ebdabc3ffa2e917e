// NOT vault-benchmark. This sends the setup, one load request and the cleanup of its tests, with their default settings.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { address, call, check, eventually, rootToken } from '../checks.mjs';

/** Load requests have no content type, and an empty namespace header. */
const load = (method, path, body) =>
  call(method, path, body, { headers: { 'X-Vault-Token': rootToken, 'X-Vault-Namespace': '' } });
const write = async (path, body) => (await call('PUT', path, body)).data;
const tenYears = { max_lease_ttl: '87600h' };

async function withMount(table, settings, work) {
  const mount = randomUUID();
  await call('POST', `sys/${table}/${mount}`, settings);
  await work(mount);
  await call('DELETE', `sys/${table}/${mount}`);
}

console.log('version simulated');
await check('kvv2_write, kvv2_read', () =>
  withMount('mounts', { type: 'kv', options: { version: '2' } }, async (mount) => {
    await eventually(() => write(`${mount}/data/secret-1`, { data: { foo: 1 } }));
    await load('POST', `${mount}/data/secret-1`, { data: { foo: 'a' } });
    assert.equal((await load('GET', `${mount}/data/secret-1`)).data.data.foo, 'a');
  }),
);
await check('approle_auth', () =>
  withMount('auth', { type: 'approle' }, async (mount) => {
    const role = `auth/${mount}/role/benchmark-role`;
    await write(role, { role_name: 'benchmark-role' });
    const { role_id } = (await call('GET', `${role}/role-id`)).data;
    const { secret_id } = await write(`${role}/secret-id`, {});
    assert.ok((await load('POST', `auth/${mount}/login`, { role_id, secret_id })).auth.client_token);
  }),
);
await withMount('mounts', { type: 'transit', config: tenYears }, async (mount) => {
  const name = 'test';
  await write(`${mount}/keys/test`, { name, type: 'rsa-2048' });
  await check('transit_encrypt, transit_decrypt', async () => {
    const plaintext = randomBytes(128).toString('base64');
    const { ciphertext } = (await load('POST', `${mount}/encrypt/test`, { name, plaintext })).data;
    assert.equal((await load('POST', `${mount}/decrypt/test`, { name, ciphertext })).data.plaintext, plaintext);
  });
  await check('transit_sign, transit_verify', async () => {
    // The default settings have no input.
    const settings = { name, hash_algorithm: 'sha2-256', signature_algorithm: 'pss', marshaling_algorithm: 'asn1' };
    const { signature } = (await load('POST', `${mount}/sign/test`, settings)).data;
    assert.equal((await load('POST', `${mount}/verify/test`, { ...settings, signature })).data.valid, true);
  });
});
const withPki = (work) => withMount('mounts', { type: 'pki', config: tenYears }, work);
await check('pki_issue', () => withPki((root) => withPki((issuing) => issue(root, issuing))));

async function issue(root, issuing) {
  await write(`${root}/root/generate/internal`, { type: 'internal', common_name: 'example.com' });
  const base = `${address}/v1/${root}`;
  await write(`${root}/config/urls`, { issuing_certificates: `${base}/ca`, crl_distribution_points: [`${base}/crl`] });
  const subject = { type: 'internal', common_name: 'example.com Intermediate Authority' };
  const { csr } = await write(`${issuing}/intermediate/generate/internal`, subject);
  const signed = await write(`${root}/root/sign-intermediate`, { csr, format: 'pem_bundle' });
  await write(`${issuing}/intermediate/set-signed`, { certificate: `${signed.certificate}\n${signed.issuing_ca}` });
  const name = 'benchmark-issue';
  await write(`${issuing}/roles/${name}`, { name, allow_subdomains: true, allow_any_name: true, ttl: '5m' });
  const { data } = await load('POST', `${issuing}/issue/${name}`, { common_name: 'test.vault.benchmark' });
  assert.equal(data.ca_chain.length, 2);
}
