// Imported certificates and leases have no links, so an import after the scan can reopen a containment.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, createCsr, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const isResolved = async (principal: string): Promise<boolean> => (await root.readStatus(principal)).is_resolved;
let tenant: Client;

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('sys/namespaces/importer', {});
  tenant = root.with({ namespace: 'importer/' });
  for (const path of ['pki', 'old']) await tenant.ask(`sys/mounts/${path}`, { type: 'pki' });
  await tenant.ask('pki/root/generate/internal', { common_name: 'Tenant', key_type: 'ec', ttl: '700h' });
});
afterAll(() => node.close());

async function dismissAll(client: Client, principal: string): Promise<number> {
  const { review, replace } = await client.readStatus(principal);
  const ids = [...review.items, ...replace.items].map(({ id }) => id);
  return (await client.send('sys/containment/dismiss', { principal, items: ['evidence', ...ids] })).status;
}

async function importCertificate(client: Client): Promise<void> {
  const certificate = await tenant.ask('pki/sign-verbatim', { csr: createCsr('a'), ttl: '1h' }, 'data.certificate');
  await client.ask('old/import/certs', { certificates: [{ certificate }] });
}

test("a tenant's import does not reopen the containment of a principal without access to it", async () => {
  await root.enroll('unrelated', 'default');
  await root.contain('unrelated');
  for (let count = 0; count < 3; count++) {
    await importCertificate(tenant);
    expect.soft(await isResolved('unrelated')).toBe(true);
    await dismissAll(root, 'unrelated');
    expect(await isResolved('unrelated')).toBe(true);
  }
});

test.for(['allowed', 'used', 'former-role'])(
  "a tenant's import reopens the containment of a principal with access to it: %s",
  async (name) => {
    await tenant.ask('sys/mounts/old', 'DELETE');
    await tenant.ask('sys/mounts/old', { type: 'pki' });
    await root.ask(`sys/policy/${name}`, { policy: 'path "importer/old/*" { capabilities = ["read"] }' });
    const thief = await root.enroll(name, name);
    if (name === 'used') {
      await thief.ask('importer/old/config/crl');
      await root.ask('sys/policy/used', { policy: 'path "other" { capabilities = ["read"] }' });
    }
    if (name === 'former-role') await root.ask(`auth/approle/role/${name}`, { token_policies: 'default' });
    expect((await root.contain(name)).is_resolved).toBe(true);
    await importCertificate(tenant);
    expect(await isResolved(name)).toBe(false);
  },
);

test('a certificate that is imported after the scan cannot accept the evidence', async () => {
  await tenant.ask('sys/mounts/old', 'DELETE');
  await root.enroll('imported');
  await root.contain('imported');
  await root.ask('sys/mounts/old', { type: 'pki' });
  await importCertificate(root);
  // Any operator may hold that certificate.
  expect(await dismissAll(await root.enroll('operator'), 'imported')).toBe(403);
});
