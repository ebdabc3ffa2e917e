import { spawnSync } from 'node:child_process';
import { createSecureContext } from 'node:tls';
import { hasOpenssl, runOpenssl, runCommandWithTempFiles } from '@lockstep/x509/csr.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import { runOpensslReq } from '../openssl.fixture.ts';
import { issue, getStringField, type TestPkiMount, createTestPkiMount } from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeAll(async () => {
  mount = await createTestPkiMount({ root: { ttl: '700h' }, startMs: Date.now() });
});

const password = 'pässword 1';

async function requestBundle(path: string, fields: object): Promise<Buffer> {
  const key = path.includes('sign') ? { csr: runOpensslReq('/CN=a.example.com') } : { key_type: 'ec' };
  const request = { common_name: 'a.example.com', ttl: '1h', format: 'pkcs12_bundle', ...key, ...fields };
  return Buffer.from(getStringField(await issue(mount, request, path), 'certificate'), 'base64');
}

describe('a PKCS #12 file', () => {
  test.for(['ec', 'rsa', 'ed25519'])(
    'with a key of type %s opens in OpenSSL only with its password',
    async (key_type, { skip }) => {
      if (!hasOpenssl) skip('openssl is not installed');
      const created = await issue(mount, { common_name: 'a.example.com', key_type, pkcs12_password: password });
      const files = { 'a.p12': Buffer.from(getStringField(created, 'pkcs12'), 'base64') };
      const args = ['pkcs12', '-in', 'a.p12', '-nodes', '-passin', `pass:${password}`];
      const { output, status } = runOpenssl(args, files);
      expect([status, output.match(/BEGIN CERTIFICATE/g)?.length, output.includes('PRIVATE KEY')]).toEqual([
        0,
        2,
        true,
      ]);
      expect(runOpenssl([...args.slice(0, -1), 'pass:another'], files).output).toContain('invalid password');
    },
  );

  test.for([
    ['issue/web', {}, 1, 2],
    ['issue/web', { pkcs12_password: '' }, 1, 2],
    ['issue/web', { pkcs12_password: password, remove_roots_from_chain: true }, 1, 1],
    ['sign/web', {}, 0, 2],
    ['sign-verbatim', {}, 0, 2],
    ['root/sign-intermediate', {}, 0, 2],
    ['root/generate/internal', {}, 0, 1],
    ['root/generate/exported', {}, 1, 1],
  ] as const)(
    'from %s with format=pkcs12_bundle and %j has %i keys and %i certificates',
    async ([path, fields, ...counts]) => {
      const files = { 'a.p12': await requestBundle(path, fields) };
      const pass = `pass:${'pkcs12_password' in fields ? fields.pkcs12_password : 'changeit'}`;
      const { output } = runOpenssl(['pkcs12', '-in', 'a.p12', '-nodes', '-passin', pass], files);
      expect(['PRIVATE KEY', 'CERTIFICATE'].map((label) => output.split(`BEGIN ${label}`).length - 1)).toEqual(counts);
    },
  );

  // The OpenSSL in Node.js reads PBMAC1, and that of most systems does not.
  test('with pkcs12_encoder=modern2026 has a PBMAC1 of its password', async () => {
    const pfx = await requestBundle('issue/web', { pkcs12_encoder: 'modern2026', pkcs12_password: password });
    expect(pfx.toString('hex')).toContain('06092a864886f70d01050e');
    createSecureContext({ pfx, passphrase: password });
    expect(() => createSecureContext({ pfx, passphrase: 'another' })).toThrow('mac verify failure');
  });

  test('can be read by Java’s keytool', async ({ skip }) => {
    if (spawnSync('keytool', ['-help']).error !== undefined) skip('keytool is not installed');
    const args = ['-list', '-v', '-keystore', 'a.p12', '-storetype', 'PKCS12', '-storepass', 'changeit'];
    const list = async (path: string): Promise<string> =>
      runCommandWithTempFiles('keytool', args, { 'a.p12': await requestBundle(path, {}) }).output;
    expect(await list('issue/web')).toMatch(/Entry type: PrivateKeyEntry\s+Certificate chain length: 2/);
    expect((await list('sign/web')).match(/Entry type: trustedCertEntry/g)).toHaveLength(2);
  });
});

test('serves an issuer’s chain as PKCS #7', async ({ skip }) => {
  if (!hasOpenssl) skip('openssl is not installed');
  const { raw } = await mount.request('read', 'issuer/default/p7c');
  const { output } = runOpenssl(['pkcs7', '-inform', 'DER', '-in', 'c.p7c', '-print_certs'], {
    'c.p7c': raw?.body ?? '',
  });
  expect(output).toContain('subject=CN = Trial Root');
});
