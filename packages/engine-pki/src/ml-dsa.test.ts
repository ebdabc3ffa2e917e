// The tests with OpenSSL and OpenBao are in test/integration/api/pki.
import { X509Certificate } from 'node:crypto';
import { readKeyUsage } from '@lockstep/x509/extensions';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { expect, test } from 'vitest';
import {
  createTestPkiMount,
  getStringField,
  issue,
  parseIssuedCertificate,
  type TestPkiMount,
} from './pki-mount.fixture.ts';
import { dayMs, issueLeaf, readRoots, TestNamespace } from './rotation/rotation.fixture.ts';

const name = { common_name: 'a.example.com' };
const mlDsa = { key_type: 'mldsa' };

async function createCsr(mount: TestPkiMount, key_bits: number): Promise<string> {
  return getStringField(await issue(mount, { ...name, ...mlDsa, key_bits }, 'intermediate/generate/internal'), 'csr');
}

test('a role accepts only a parameter set, and defaults to 44', async () => {
  const mount = await createTestPkiMount();
  await expect(issue(mount, { ...mlDsa, key_bits: 2048 }, 'roles/web')).rejects.toThrow('one of 44, 65, 87');
  expect(await issue(mount, mlDsa, 'roles/web')).toMatchObject({ key_bits: 44 });
});

test('a role refuses a CSR with a weaker parameter set', async () => {
  const mount = await createTestPkiMount({ role: { ...mlDsa, key_bits: 87 } });
  await expect(issue(mount, { csr: await createCsr(mount, 65) }, 'sign/web')).rejects.toThrow('minimum of a 87-bit');
  await issue(mount, { csr: await createCsr(mount, 87) }, 'sign/web');
});

test('the minimum size of a role for any type applies only to RSA', async () => {
  const mount = await createTestPkiMount({ role: { key_bits: 3072 } });
  const signed = await issue(mount, { csr: await createCsr(mount, 44) }, 'sign/web');
  expect(parseIssuedCertificate(signed).publicKey.asymmetricKeyType).toBe('ml-dsa-44');
});

test.each(['sign/web', 'sign-verbatim'])('a leaf of %s has no usage for encipherment or agreement', async (path) => {
  const mount = await createTestPkiMount();
  const { raw } = parseIssuedCertificate(await issue(mount, { csr: await createCsr(mount, 44), ttl: '1h' }, path));
  expect(readKeyUsage(parseCertificate(raw, 'leaf').extensions, 'leaf')).toEqual(['digitalsignature']);
});

test('an issued key holds only its seed, and can revoke its certificate', async () => {
  const mount = await createTestPkiMount({ root: mlDsa, role: { ...mlDsa, key_bits: 87 } });
  expect(await issue(mount, { ...name, format: 'der' })).toMatchObject({
    private_key_type: 'mldsa',
    private_key: expect.stringMatching(/^MDQCAQAwCwYJYIZIAWUDBAMTBCKAI.{43}$/),
  });
  const { serial_number, private_key } = await issue(mount, name);
  expect(await issue(mount, { serial_number, private_key }, 'revoke-with-key')).toMatchObject({ state: 'revoked' });
});

test('a root and its child mount keep the parameter set through rotations', async () => {
  const namespace = new TestNamespace();
  await namespace.mountRoot(60, { ...mlDsa, key_bits: 65 });
  const child = await namespace.mountChild('child', 'root', 15);
  const serials = { issuers: new Set<string>(), roots: new Set<string | undefined>() };
  for (let day = 0; day < 66; day += 2) {
    const { certificate, chain } = await issueLeaf(child);
    const parse = (pem = ''): X509Certificate => new X509Certificate(pem);
    const issuer = parse(chain[0]);
    const root = (await readRoots(child)).map(parse).find(({ publicKey }) => issuer.verify(publicKey));
    expect(parse(certificate).verify(issuer.publicKey)).toBe(true);
    expect([issuer, root].map((ca) => ca?.publicKey.asymmetricKeyType)).toEqual(['ml-dsa-65', 'ml-dsa-65']);
    serials.issuers.add(issuer.serialNumber);
    serials.roots.add(root?.serialNumber);
    await namespace.pass(2 * dayMs);
  }
  expect(serials.issuers.size).toBeGreaterThan(4);
  expect(serials.roots.size).toBeGreaterThan(1);
});
