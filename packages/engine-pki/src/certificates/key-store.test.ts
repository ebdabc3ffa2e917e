import { spawnSync } from 'node:child_process';
import { hasOpenssl, runOpenssl, runCommandWithTempFiles } from '@lockstep/x509/csr.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import { issue, getStringField, type TestPkiMount, createTestPkiMount } from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeAll(async () => {
  mount = await createTestPkiMount({ root: { ttl: '700h' }, startMs: Date.now() });
});

const password = 'pässword 1';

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

  test('can be read by Java’s keytool', async ({ skip }) => {
    if (spawnSync('keytool', ['-help']).error !== undefined) skip('keytool is not installed');
    const created = await issue(mount, { common_name: 'a.example.com', pkcs12_password: 'password' });
    const args = ['-list', '-v', '-keystore', 'a.p12', '-storetype', 'PKCS12', '-storepass', 'password'];
    const { output } = runCommandWithTempFiles('keytool', args, {
      'a.p12': Buffer.from(getStringField(created, 'pkcs12'), 'base64'),
    });
    expect(output).toMatch(/Entry type: PrivateKeyEntry\s+Certificate chain length: 2/);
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
