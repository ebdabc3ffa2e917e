// Fills the secrets engines of a source Vault.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import type { PostgresqlTestServer } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { waitUntil } from '../wait.ts';
import type { MountScenario, VaultApi } from './mount-scenario.fixture.ts';

// For the CLI's tests, whose package does not depend on the database engine.
export { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';

const plaintext = btoa('card number');
const context = btoa('tenant');

export async function fillKv(source: VaultApi): Promise<MountScenario> {
  await source.mount('kv', 'kv', { options: { version: '2' } });
  // A new mount rejects requests until it has upgraded its storage.
  await waitUntil(() => source.read('kv/config').then(Boolean, () => false));
  let count = 0;
  const work = async (api: VaultApi): Promise<void> => {
    await api.write(`kv/data/${++count}`, { data: { count } });
  };
  await work(source);
  const verify = async (api: VaultApi): Promise<void> => {
    for (let n = 1; n <= count; n++) assert.deepEqual((await api.read(`kv/data/${n}`)).all['data'], { count: n });
  };
  return { path: 'kv', work, verify };
}

export async function fillTransit(source: VaultApi): Promise<MountScenario> {
  await source.mount('transit', 'transit');
  const ciphers = {
    rotated: { auto_rotate_period: '24h' },
    archived: { type: 'chacha20-poly1305' },
    derived: { type: 'aes128-gcm96', derived: true },
    convergent: { derived: true, convergent_encryption: true },
    rsa: { type: 'rsa-2048' },
  };
  const signers = { ecdsa: { type: 'ecdsa-p384' }, ed25519: { type: 'ed25519' } };
  for (const [name, key] of Object.entries({ ...ciphers, ...signers, hmac: { type: 'hmac', key_size: 32 } }))
    await source.write(`transit/keys/${name}`, key);
  const ciphertexts: (readonly [string, string])[] = [];
  const encrypt = async (api: VaultApi, name: string): Promise<string> =>
    (await api.write(`transit/encrypt/${name}`, { plaintext, context })).text('ciphertext');
  const rotate = async (api: VaultApi, name: string): Promise<void> => {
    await api.write(`transit/keys/${name}/rotate`);
    ciphertexts.push([name, await encrypt(api, name)]);
  };
  for (const name of [...Object.keys(ciphers), 'archived', 'archived']) await rotate(source, name);
  // Version 1 is trimmed, and versions 2 and 3 remain only in the archive.
  await source.write('transit/keys/archived/config', { min_decryption_version: 4, min_encryption_version: 4 });
  await source.write('transit/keys/archived/trim', { min_available_version: 2 });
  await source.write('transit/config/keys', { disable_upsert: true });
  const convergent = await encrypt(source, 'convergent');
  const input = { input: plaintext };
  const hmacs = async (api: VaultApi): Promise<readonly string[]> =>
    await Promise.all(
      ['hmac', 'ecdsa'].map(async (name) => (await api.write(`transit/hmac/${name}`, input)).text('hmac')),
    );
  const expectedHmacs = await hmacs(source);
  const signatures = await Promise.all(
    [...Object.keys(signers), 'rsa'].map(
      async (name) => [name, await source.write(`transit/sign/${name}`, input)] as const,
    ),
  );
  const verify = async (api: VaultApi): Promise<void> => {
    assert.equal((await api.read('transit/keys/archived')).all['min_decryption_version'], 4);
    await api.write('transit/keys/archived/config', { min_decryption_version: 2 });
    for (const [name, ciphertext] of ciphertexts)
      assert.equal((await api.write(`transit/decrypt/${name}`, { ciphertext, context })).text('plaintext'), plaintext);
    for (const [name, signed] of signatures) {
      const result = await api.write(`transit/verify/${name}`, { ...input, signature: signed.text('signature') });
      assert.equal(result.all['valid'], true, name);
    }
    assert.deepEqual([await encrypt(api, 'convergent'), await hmacs(api)], [convergent, expectedHmacs]);
    assert.equal((await api.read('transit/keys/rotated')).all['auto_rotate_period'], 86_400);
    assert.equal((await api.read('transit/config/keys')).all['disable_upsert'], true);
    await assert.rejects(api.read('transit/export/encryption-key/rotated'), /not exportable/);
    await assert.rejects(api.read('transit/backup/rotated'), /disallowed/);
  };
  return { path: 'transit', work: (api) => rotate(api, 'rotated'), verify };
}

export async function fillPki(source: VaultApi): Promise<MountScenario> {
  await source.mount('pki', 'pki');
  const ca = { key_type: 'ec', ttl: '700h' };
  await source.write('pki/config/urls', { crl_distribution_points: 'http://127.0.0.1/crl' });
  await source.write('pki/config/crl', { expiry: '48h' });
  const root = await source.write('pki/root/generate/internal', { ...ca, common_name: 'root', issuer_name: 'root' });
  const csr = await source.write('pki/intermediate/generate/internal', { key_type: 'rsa', common_name: 'issuing' });
  const signed = await source.write('pki/root/sign-intermediate', { csr: csr.text('csr'), ttl: '600h' });
  const added = await source.write('pki/intermediate/set-signed', { certificate: signed.text('certificate') });
  const issuerId = String(added.all['imported_issuers']);
  await source.write(`pki/issuer/${issuerId}`, { leaf_not_after_behavior: 'truncate' });
  const leaked = await source.write('pki/root/generate/internal', {
    ...ca,
    common_name: 'leaked',
    key_type: 'ed25519',
  });
  await source.write(`pki/issuer/${leaked.text('issuer_id')}/revoke`);
  await source.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h', issuer_ref: issuerId });
  const issue = (api: VaultApi) => api.write('pki/issue/web', { common_name: 'web.example.com' });
  const valid: string[] = [];
  const revoked: string[] = [];
  const work = async (api: VaultApi): Promise<void> => {
    valid.push((await issue(api)).text('serial_number'));
    const serial_number = (await issue(api)).text('serial_number');
    await api.write('pki/revoke', { serial_number });
    revoked.push(serial_number);
  };
  await work(source);
  const readRevocationTime = async (api: VaultApi, serial = ''): Promise<unknown> =>
    (await api.read(`pki/cert/${serial}`)).all['revocation_time'];
  const revokedAt = await readRevocationTime(source, revoked[0]);
  const oldCrl = await readCrl(source, issuerId);
  const verify = async (api: VaultApi): Promise<void> => {
    const leaf = await issue(api);
    const issuing = new X509Certificate(leaf.text('issuing_ca'));
    assert(new X509Certificate(leaf.text('certificate')).verify(issuing.publicKey));
    assert(issuing.verify(new X509Certificate(root.text('certificate')).publicKey));
    assert.equal(await readRevocationTime(api, revoked[0]), revokedAt);
    for (const serial of valid) assert.equal(await readRevocationTime(api, serial), 0);
    const crl = await readCrl(api, issuerId);
    assert.deepEqual(crl.serials, revoked.map((serial) => serial.replaceAll(':', '')).toSorted());
    assert(crl.number > oldCrl.number + 100_000n);
    assert.equal((await api.write('pki/revoke', { serial_number: valid[0] })).all['state'], 'revoked');
    assert.equal((await api.read(`pki/issuer/${leaked.text('issuer_id')}`)).all['revoked'], true);
    assert.equal((await api.read('pki/config/issuers')).text('default'), root.text('issuer_id'));
    assert.match((await api.read('pki/config/crl')).text('expiry'), /^48h/);
  };
  return { path: 'pki', work, verify };
}

/** Only OpenBao can be the source. */
export async function fillMlDsaPki(source: VaultApi): Promise<MountScenario> {
  await source.mount('ml-dsa', 'pki');
  const ca = { common_name: 'root', key_type: 'mldsa', key_bits: 87, ttl: '700h' };
  const root = await source.write('ml-dsa/root/generate/internal', ca);
  await source.write('ml-dsa/roles/web', { allow_any_name: true, key_type: 'mldsa', key_bits: 87, ttl: '1h' });
  const issue = (api: VaultApi) => api.write('ml-dsa/issue/web', { common_name: 'web.example.com' });
  // These certificates fill one request of the import.
  for (let count = 0; count < 100; count++) await issue(source);
  const revoked: string[] = [];
  const work = async (api: VaultApi): Promise<void> => {
    const serial_number = (await issue(api)).text('serial_number');
    await api.write('ml-dsa/revoke', { serial_number });
    revoked.push(serial_number.replaceAll(':', ''));
  };
  await work(source);
  const verify = async (api: VaultApi): Promise<void> => {
    const leaf = new X509Certificate((await issue(api)).text('certificate'));
    assert.equal(leaf.publicKey.asymmetricKeyType, 'ml-dsa-87');
    assert(leaf.verify(new X509Certificate(root.text('certificate')).publicKey));
    assert.deepEqual((await readCrl(api, root.text('issuer_id'), 'ml-dsa')).serials, revoked.toSorted());
  };
  return { path: 'ml-dsa', work, verify };
}

/** Parses an issuer's CRL with OpenSSL. */
async function readCrl(
  api: VaultApi,
  issuerId: string,
  mount = 'pki',
): Promise<{ number: bigint; serials: readonly string[] }> {
  const input = (await api.read(`${mount}/issuer/${issuerId}/crl`)).text('crl');
  const text = execFileSync('openssl', ['crl', '-noout', '-crlnumber', '-text'], { input, encoding: 'utf8' });
  const serials = [...text.matchAll(/Serial Number: (\w+)/g)].map(([, serial = '']) => serial.toLowerCase());
  return { number: BigInt(`0x${/crlNumber=(?:0x)?(\w+)/.exec(text)?.[1]}`), serials: serials.toSorted() };
}

export async function fillSsh(source: VaultApi): Promise<MountScenario> {
  await source.mount('ssh', 'ssh');
  const ca = (await source.write('ssh/config/ca', { key_type: 'ed25519' })).text('public_key');
  await source.write('ssh/roles/people', { key_type: 'ca', allow_user_certificates: true, allowed_users: 'ann' });
  await source.write('ssh/roles/hosts', { key_type: 'otp', default_user: 'ann' });
  await source.write('ssh/config/zeroaddress', { roles: 'hosts' });
  const verify = async (api: VaultApi): Promise<void> => {
    const issued = await api.write('ssh/issue/people', { key_type: 'ec', valid_principals: 'ann' });
    const decode = (line: string): Buffer => Buffer.from(line.split(' ')[1] ?? '', 'base64');
    assert(decode(issued.text('signed_key')).includes(decode(ca)), 'the certificate must name the old CA');
    await api.write('ssh/creds/hosts', { ip: '127.0.0.1' });
  };
  return { path: 'ssh', verify };
}

export async function fillTotp(source: VaultApi): Promise<MountScenario> {
  await source.mount('totp', 'totp');
  const key = { generate: true, issuer: 'shop', account_name: 'ann', algorithm: 'SHA256', digits: 8, period: 3_600 };
  await source.write('totp/keys/ann', key);
  const code = (await source.read('totp/code/ann')).text('code');
  return {
    path: 'totp',
    verify: async (api) => assert.equal((await api.write('totp/code/ann', { code })).all['valid'], true),
  };
}

/** `verify` takes over the rotation, so the source must be stopped first. */
export async function fillDatabase(source: VaultApi, postgresql: PostgresqlTestServer): Promise<MountScenario> {
  await source.mount('database', 'database');
  await postgresql.query(`create role billing login; grant billing to ${postgresql.admin.username} with admin option`);
  await source.write('database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: postgresql.connectionUrl,
    ...postgresql.admin,
    allowed_roles: '*',
  });
  await source.write('database/rotate-root/shop');
  const creation_statements = `create role "{{name}}" login password '{{password}}'`;
  await source.write('database/roles/reader', { db_name: 'shop', creation_statements });
  await source.write('database/static-roles/billing', { db_name: 'shop', username: 'billing', rotation_period: '24h' });
  const logIn = async (api: VaultApi, path: string): Promise<string> => {
    const credential = await api.read(`database/${path}`);
    await postgresql.logIn(credential.text('username'), credential.text('password'));
    return credential.text('password');
  };
  const isRotatedBySource = /rotated by the source Vault/;
  const work = async (api: VaultApi): Promise<void> => {
    await api
      .write('database/rotate-role/billing')
      .catch((error: unknown) => assert.match(String(error), isRotatedBySource));
    await logIn(api, 'static-creds/billing');
  };
  const verify = async (api: VaultApi): Promise<void> => {
    const imported = await logIn(api, 'static-creds/billing');
    await logIn(api, 'creds/reader');
    await assert.rejects(api.write('database/rotate-root/shop'), isRotatedBySource);
    await api.write('database/import/take-over');
    await api.write('database/rotate-root/shop');
    await api.write('database/rotate-role/billing');
    assert.notEqual(await logIn(api, 'static-creds/billing'), imported);
  };
  return { path: 'database', work, verify };
}
