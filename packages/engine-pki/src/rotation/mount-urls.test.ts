import { X509Certificate } from 'node:crypto';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { openssl } from '../openssl.fixture.ts';
import { dayMs, issueLeaf, readRoots, TestNamespace, writeWebRole } from './rotation.fixture.ts';

const base = 'http://pki.example.com/v1/root';
const mountUrls = { crl_distribution_points: `${base}/crl`, issuing_certificates: `${base}/ca` };
const issuerUrls = {
  enable_templating: true,
  crl_distribution_points: `${base}/issuer/{{issuer_id}}/crl/der`,
  issuing_certificates: `${base}/issuer/{{issuer_id}}/der`,
};
const rotation = { enabled: true, ttl: '60d' };

async function mountFixedRoot(space: TestNamespace): Promise<EngineHarness> {
  const root = space.mount('root');
  await root.request('write', 'root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '60d' });
  await writeWebRole(root, 20);
  return root;
}

const readBody = async (mount: EngineHarness, path: string): Promise<Buffer> =>
  Buffer.from((await mount.request('read', path)).raw?.body ?? '');

/** Returns the paths that do not serve the default issuer. */
async function listKeptPaths(mount: EngineHarness): Promise<readonly string[]> {
  const paths = {
    ca: 'der',
    'ca/pem': 'pem',
    crl: 'crl/der',
    'crl/pem': 'crl/pem',
    'crl/delta': 'crl/delta/der',
    'crl/delta/pem': 'crl/delta/pem',
  };
  const kept: string[] = [];
  for (const [path, own] of Object.entries(paths)) {
    const served = await readBody(mount, path);
    const expected = await readBody(mount, `issuer/default/${own}`);
    if (served.toString('latin1').trimEnd() !== expected.toString('latin1').trimEnd()) kept.push(path);
  }
  return kept;
}

test.each(['config/urls', 'issuer/default'])(
  'crl and ca serve a replaced issuer until it expires, if %s put them in its certificates',
  async (path) => {
    const space = new TestNamespace();
    const root = await mountFixedRoot(space);
    await root.request('write', path, mountUrls);
    await space.pass(30 * dayMs);
    const leaf = await issueLeaf(root);
    await root.request('write', 'config/urls', issuerUrls);
    await root.request('write', 'config/rotation', rotation);
    expect(await listKeptPaths(root)).toEqual([]);

    await space.pass(10 * dayMs);
    expect(await listKeptPaths(root)).toEqual(['ca', 'crl', 'crl/delta']);
    expect(
      new X509Certificate(leaf.certificate).verify(new X509Certificate(await readBody(root, 'ca')).publicKey),
    ).toBe(true);
    await root.request('write', 'revoke', { serial_number: leaf.serial });
    const crl = openssl('crl -inform DER -in crl', { crl: await readBody(root, 'crl') });
    const roots = await readRoots(root);
    expect(() => space.verify(leaf, roots, crl)).toThrow('certificate revoked');

    await root.request('write', 'config/rotation', { enabled: false });
    await space.pass(20 * dayMs);
    expect(await listKeptPaths(root)).toEqual([]);
  },
);

test('crl and ca follow the rotation if no certificate names them', async () => {
  const root = await mountFixedRoot(new TestNamespace());
  await root.request('write', 'config/urls', { crl_distribution_points: `${base}/issuer/first/crl` });
  await root.request('write', 'config/urls', issuerUrls);
  await root.request('write', 'config/rotation', rotation);
  await root.request('write', 'rotation/start');
  await root.request('write', 'rotation/activate');
  expect(await listKeptPaths(root)).toEqual([]);
});

test('crl and ca follow a new default issuer on a mount that has never rotated', async () => {
  const root = await mountFixedRoot(new TestNamespace());
  await root.request('write', 'config/urls', mountUrls);
  await root.request('write', 'config/urls', issuerUrls);
  await root.request('write', 'root/rotate/internal', { common_name: 'Other', key_type: 'ec', ttl: '60d' });
  await root.request('write', 'root/replace');
  expect(await listKeptPaths(root)).toEqual([]);
});
