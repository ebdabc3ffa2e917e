import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { describe, expect, test } from 'vitest';
import { openssl, runOpensslReq } from '../openssl.fixture.ts';
import { getReplyData, getStringField, type RawFields } from '../pki-mount.fixture.ts';
import { issueLeaf, listIds, read, readRoots, TestNamespace, writeWebRole } from '../rotation/rotation.fixture.ts';

const write = async (mount: EngineHarness, path: string, fields: RawFields): Promise<RawFields> =>
  getReplyData(await mount.request('write', path, fields));
const root = { common_name: 'Root', external_key_ref: 'hsm:a', ttl: '720h' };

describe('refusals', () => {
  test.each([
    ['root/generate/kms', { external_key_ref: 'hsm:other' }, 'hsm:other'],
    ['root/generate/kms', { key_type: 'rsa' }, 'names an ec-256 key'],
    ['keys/generate/kms', { key_bits: 384 }, 'names an ec-256 key'],
    ['intermediate/generate/kms', { external_key_ref: '' }, 'external_key_ref is required'],
    ['root/generate/internal', {}, 'external_key_ref must not be set'],
    ['keys/generate/exported', {}, 'external_key_ref must not be set'],
  ])('%s refuses %j, and stores no key', async (path, fields, message) => {
    const namespace = new TestNamespace();
    namespace.addExternalKey('hsm:a');
    const mount = namespace.mount('pki');
    await expect(mount.request('write', path, { ...root, ...fields })).rejects.toThrow(message);
    await expect(mount.request('list', 'keys')).rejects.toMatchObject({ code: 'not-found' });
  });

  test('does not sign after the reference is pointed at another key, or its grant is removed', async () => {
    const namespace = new TestNamespace();
    namespace.addExternalKey('hsm:a');
    const mount = await namespace.mountExternalRoot('hsm:a');
    await writeWebRole(mount, 1);
    const other = namespace.addExternalKey('hsm:a');
    await expect(issueLeaf(mount)).rejects.toThrow('no longer the key of this CA');
    expect(other.signCount).toBe(0);
    namespace.externalKeys.clear();
    await expect(issueLeaf(mount)).rejects.toMatchObject({ code: 'failed-precondition' });
    await mount.request('patch', 'issuer/default', { issuer_name: 'still-managed' });
  });

  test('refuses an external copy of a key that the mount has in software', async () => {
    const namespace = new TestNamespace();
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    namespace.addExternalKey('hsm:a', privateKey);
    const mount = namespace.mount('pki');
    await mount.request('write', 'keys/import', { pem_bundle: privateKey.export({ type: 'pkcs8', format: 'pem' }) });
    await expect(mount.request('write', 'keys/generate/kms', root)).rejects.toThrow('copy of the software key');
  });

  // A mount that seems to have a CA's key can have its parent revoke that CA.
  test('refuses a key that cannot sign', async () => {
    const namespace = new TestNamespace();
    namespace.addExternalKey('hsm:a').failure = 'failed-precondition';
    await expect(namespace.mount('pki').request('write', 'keys/generate/kms', root)).rejects.toThrow('cannot sign');
  });

  test('a batch ends at the first item for which the key is unavailable', async () => {
    const namespace = new TestNamespace();
    const key = namespace.addExternalKey('hsm:a');
    const mount = await namespace.mountExternalRoot('hsm:a');
    await writeWebRole(mount, 1);
    Object.assign(key, { failure: 'unavailable', signCount: 0 });
    const requests = Array.from({ length: 20 }, () => ({ common_name: 'a.example.com' }));
    await expect(mount.request('write', 'issue-many/web', { requests })).rejects.toMatchObject({ code: 'unavailable' });
    expect(key.signCount).toBe(1);
  });
});

test.each([
  ['P-384', generateKeyPairSync('ec', { namedCurve: 'P-384' }), {}],
  ['Ed25519', generateKeyPairSync('ed25519'), {}],
  ['RSA-PSS', generateKeyPairSync('rsa', { modulusLength: 2048 }), { use_pss: true, signature_bits: 384 }],
])('OpenSSL verifies everything that an external %s key signs', async (_name, { privateKey }, options) => {
  const namespace = new TestNamespace();
  namespace.addExternalKey('hsm:a', privateKey);
  const mount = namespace.mount('pki');
  const created = await write(mount, 'root/generate/kms', { ...root, ...options });
  expect(created).not.toHaveProperty('private_key');
  const ca = getStringField(created, 'certificate');
  await writeWebRole(mount, 1);
  await namespace.pass(1000);
  namespace.verify(await issueLeaf(mount), [ca], getStringField(await read(mount, 'cert/crl'), 'certificate'));

  const csr = runOpensslReq('/CN=a.example.com');
  const other = await write(namespace.mount('other'), 'root/generate/internal', { common_name: 'O', key_type: 'ec' });
  const requests = {
    'sign/web': { csr },
    'sign-verbatim': { csr, ttl: '1h' },
    'root/sign-intermediate': { csr, ttl: '1h' },
    'root/sign-self-issued': { certificate: other['certificate'] },
  };
  for (const [path, fields] of Object.entries(requests)) {
    const signed = new X509Certificate(getStringField(await write(mount, path, fields), 'certificate'));
    expect(signed.verify(new X509Certificate(ca).publicKey), path).toBe(true);
  }
  const { crl } = await write(mount, 'issuer/default/sign-revocation-list', { crl_number: 1, revoked_certs: [] });
  openssl('crl -in crl -CAfile ca -verify -noout', { crl: String(crl), ca });
  const request = await write(mount, 'intermediate/cross-sign', { common_name: 'Root' });
  openssl('req -in csr -verify -noout', { csr: getStringField(request, 'csr') });
});

test('key_type defaults to RSA for a software key, and to the type of an external key', async () => {
  const namespace = new TestNamespace();
  namespace.addExternalKey('hsm:a');
  const mount = namespace.mount('pki');
  expect(await write(mount, 'keys/generate/internal', {})).toMatchObject({ key_type: 'rsa' });
  expect(await write(mount, 'keys/generate/kms', root)).toMatchObject({ key_type: 'ec' });
});

test('creates an intermediate CA with an external key', async () => {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const parent = await namespace.mountRoot();
  const child = namespace.mount('child');
  const { csr } = await write(child, 'issuers/generate/intermediate/kms', { ...root, common_name: 'Child' });
  const { certificate } = await write(parent, 'root/sign-intermediate', { csr, ttl: '240h' });
  await write(child, 'intermediate/set-signed', { certificate });
  await writeWebRole(child, 1);
  namespace.verify(await issueLeaf(child), await readRoots(parent));
  expect(key.signCount).toBe(2);
});

test.each([false, true])('imports the certificate of an external key; certificate first: %s', async (isReversed) => {
  const namespace = new TestNamespace();
  namespace.addExternalKey('hsm:a');
  const [ca = ''] = await readRoots(await namespace.mountExternalRoot('hsm:a'));
  const mount = namespace.mount('imported');
  const steps = Object.entries({ 'keys/generate/kms': root, 'issuers/import/cert': { pem_bundle: ca } });
  for (const [path, fields] of isReversed ? steps.toReversed() : steps) await write(mount, path, fields);
  await write(mount, 'config/issuers', { default: (await listIds(mount, 'issuers'))[0] });
  await writeWebRole(mount, 1);
  await namespace.pass(1000);
  namespace.verify(await issueLeaf(mount), [ca], getStringField(await read(mount, 'cert/crl'), 'certificate'));
});

test('stores a key once, as OpenBao does, and follows it to a new reference', async () => {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const mount = namespace.mount('pki');
  const { key_id } = await write(mount, 'root/generate/kms', { ...root, key_name: 'first' });
  const rotated = await write(mount, 'root/rotate/kms', { ...root, key_name: 'second' });
  expect(rotated).toMatchObject({ key_id, key_name: 'first', issuer_name: 'next' });
  namespace.externalKeys.clear();
  namespace.externalKeys.set('spare:a', key);
  const moved = { key_id, key_name: 'first', external_key_ref: 'spare:a' };
  expect(await write(mount, 'keys/generate/kms', { external_key_ref: 'spare:a' })).toEqual({
    ...moved,
    key_type: 'ec',
  });
  expect(await read(mount, 'key/first')).toMatchObject({ ...moved, key_type: 'external-key' });
  await writeWebRole(mount, 1);
  namespace.verify(await issueLeaf(mount), await readRoots(mount));
});
