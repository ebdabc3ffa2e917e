import { hash, randomBytes, X509Certificate } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { runOpenssl } from '@lockstep/x509/csr.fixture';
import { writeOcspRequest } from '@lockstep/x509/ocsp-client';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { describe, expect, test } from 'vitest';
import { pki } from '../engine.ts';
import { openssl } from '../openssl.fixture.ts';
import { buildTestRoleFields, getReplyData, getStringField, issue, type RawFields } from '../pki-mount.fixture.ts';

const parse = (pem: string) => parseCertificate(new X509Certificate(pem).raw, 'certificate');
const readKeyId = (pem: string): string => Buffer.from(parse(pem).subjectKeyId).toString('hex');
const write = async (mount: EngineHarness, path: string, fields: RawFields, name = 'certificate'): Promise<string> =>
  getStringField(await issue(mount, fields, path), name);
const issueLeaf = (mount: EngineHarness): Promise<string> =>
  write(mount, 'issue/web', { common_name: 'a.example.com' });
const verify = (files: { [name: string]: string }, ...options: string[]): string =>
  runOpenssl(['verify', '-CAfile', 'root', ...options, 'leaf'], files).output;

async function createMount(): Promise<EngineHarness> {
  const mount = tryEngine(pki, { random: randomBytes, startMs: Date.now() - 1000 });
  await mount.request('write', 'roles/web', buildTestRoleFields({ ttl: '1h' }));
  return mount;
}

/** Imports a root that OpenSSL generates with the given subject key identifier. */
async function importRoot(keyId: string): Promise<{ readonly mount: EngineHarness; readonly original: string }> {
  const extensions = `basicConstraints=critical,CA:TRUE\nsubjectKeyIdentifier=${keyId}\nauthorityKeyIdentifier=none`;
  const bundle = openssl(
    'req -x509 -config c -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=root',
    {
      c: `[req]\ndistinguished_name=dn\nstring_mask=default\nx509_extensions=e\n[dn]\n[e]\n${extensions}`,
    },
  );
  const mount = await createMount();
  await mount.request('write', 'config/ca', { pem_bundle: bundle });
  await mount.request('patch', 'issuer/default', { issuer_name: 'old' });
  return { mount, original: bundle.slice(bundle.indexOf('-----BEGIN CERT')) };
}

const renewal = { common_name: 'root', issuer_name: 'new', ttl: '48h' };
/** An identifier that is not the SHA-1 hash of the key. */
const otherKeyId = 'ab'.repeat(20);

test.each(['ec', 'rsa', 'ed25519'])('a new %s key is identified by its SHA-1 hash, as in Vault', async (key_type) => {
  const mount = await createMount();
  const root = await write(mount, 'root/generate/internal', { ...renewal, key_type });
  for (const pem of [root, await issueLeaf(mount)]) expect(readKeyId(pem)).toBe(hash('sha1', parse(pem).publicKey.raw));
});

describe.each(['hash', otherKeyId, 'none'])('a root with the key identifier %s', (keyId) => {
  test('verifies its earlier certificates after a renewal, and keeps their revocations', async () => {
    const { mount } = await importRoot(keyId);
    const leaf = await issueLeaf(mount);
    const revoked = await issueLeaf(mount);
    const root = await write(mount, 'root/generate/existing', renewal);
    const expectRevocation = async (): Promise<void> => {
      const crl = getStringField(getReplyData(await mount.request('read', 'issuer/new/crl')), 'crl');
      expect(verify({ root, leaf, crl }, '-crl_check', '-CRLfile', 'crl')).toContain('leaf: OK');
      expect(verify({ root, leaf: revoked, crl }, '-crl_check', '-CRLfile', 'crl')).toContain('certificate revoked');
      const query = writeOcspRequest({ issuer: parse(root), serial: parse(revoked).serial }).toString('base64url');
      const response = (await mount.request('read', `ocsp/${query}`)).raw?.body ?? '';
      const args = 'ocsp -respin response -CAfile root -issuer root -cert revoked -no_nonce'.split(' ');
      const { output } = runOpenssl(args, { root, revoked, response });
      expect([output.includes('verify OK'), output.includes('revoked: revoked')]).toEqual([true, true]);
    };
    await mount.request('read', 'issuer/new/crl');
    await mount.request('write', 'revoke', { certificate: revoked });
    await expectRevocation();
    await mount.request('delete', 'issuer/old');
    await mount.request('write', 'issuer/new', { issuer_name: 'new' });
    await expectRevocation();
    const key = getReplyData(await mount.request('read', 'key/default'));
    expect(getStringField(key, 'subject_key_id').replaceAll(':', '')).toBe(readKeyId(root));
  });

  test.each(['intermediate/cross-sign', 'intermediate/generate/existing', 'root/sign-self-issued'])(
    'verifies its certificates under another mount after %s',
    async (path) => {
      const { mount, original } = await importRoot(keyId);
      const leaf = await issueLeaf(mount);
      const parent = await createMount();
      const root = await write(parent, 'root/generate/internal', { common_name: 'parent', key_type: 'ec' });
      const link = path.startsWith('root')
        ? await write(parent, path, { certificate: original })
        : await write(parent, 'root/sign-intermediate', {
            csr: await write(mount, path, { common_name: 'root' }, 'csr'),
          });
      expect(verify({ root, link, leaf }, '-untrusted', 'link')).toContain('leaf: OK');
    },
  );
});

test('a CSR that is signed again keeps the identifier of its first certificate', async () => {
  const { mount } = await importRoot('hash');
  const csr = await write(
    await createMount(),
    'intermediate/generate/internal',
    { common_name: 'Sub CA', key_type: 'ec' },
    'csr',
  );
  await write(mount, 'root/sign-intermediate', { csr, skid: otherKeyId });
  expect(readKeyId(await write(mount, 'root/sign-intermediate', { csr }))).toBe(otherKeyId);
});

test('a root keeps its identifier if its issuer is deleted before the renewal', async () => {
  const { mount } = await importRoot(otherKeyId);
  await write(mount, 'root/generate/existing', renewal);
  for (const name of ['old', 'new']) await mount.request('delete', `issuer/${name}`);
  expect(readKeyId(await write(mount, 'root/generate/existing', renewal))).toBe(otherKeyId);
});
